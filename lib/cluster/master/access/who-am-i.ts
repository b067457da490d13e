import { ACTION_NAMES, isAction, type Access, type Target } from '../../../protocol/auth/index.js';
import { TepuiError, type FrameworkId, type TaskId } from '../../../base/primitives/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { Authority } from './authority.js';
import { CallerAccess } from './caller-access.js';
import { frameworkTarget, taskTarget } from './targets.js';

const MOST_QUESTIONS = 1_000;

/**
 * Describes the caller's identity and rights, and answers its questions about specific actions. Throws INVALID_ARGUMENT
 * for an unknown action or too many questions.
 */
export function whoAmI(
  authority: Authority,
  stateMachine: StateMachine,
  access: Access,
  questions: readonly api.AccessQuestion[],
): api.WhoAmIReply {
  if (questions.length > MOST_QUESTIONS)
    throw new TepuiError('INVALID_ARGUMENT', `ask at most ${MOST_QUESTIONS} questions at once`);
  const { name, kind, groups, tokenId = '' } = access.principal;
  const identity = access instanceof CallerAccess ? access.identity : null;
  const policies = identity === null ? [] : authority.policiesOf(identity);
  const named = new Set(policies.flatMap(({ rules }) => rules.flatMap(({ roles = [] }) => roles)));
  return {
    mode: authority.mode,
    principal: name,
    kind,
    groups,
    token_id: tokenId,
    expires_ms: identity?.expiresMs ?? 0,
    policies: policies.map((policy) => policy.name),
    roles: [...named].filter((role) => !/^-|\*/.test(role)),
    readable_paths: access instanceof CallerAccess ? access.readablePaths() : [],
    actions: ACTION_NAMES.filter((action) => access.allows(action)),
    answers: questions.map(({ action, target }) => {
      if (isAction(action)) return access.allows(action, target && targetOf(stateMachine, target));
      throw new TepuiError(
        'INVALID_ARGUMENT',
        `there is no action ${JSON.stringify(action.slice(0, 100))}; \`tepui policies actions\` lists them`,
      );
    }),
  };
}

function targetOf(
  stateMachine: StateMachine,
  { roles, framework_id, task_id, image_only, ...kinds }: api.AccessTarget,
): Target {
  const rest = { ...kinds, imageOnly: image_only, inImage: image_only };
  if (framework_id === undefined) return roles.length === 0 ? rest : { ...rest, role: roles };
  const frameworkId = framework_id as FrameworkId;
  if (task_id !== '') {
    const task = stateMachine.tasks.get(frameworkId, task_id as TaskId);
    return task === null ? {} : taskTarget(stateMachine, task);
  }
  const framework = stateMachine.frameworks.get(frameworkId);
  return framework === null ? {} : frameworkTarget(stateMachine, framework);
}
