import { Confirm } from '../../components/action.js';
import { Prose } from '../../components/basics.js';
import { Changes } from '../../components/changes.js';
import { Notice } from '../../components/page.js';
import { call } from '../../data/connection.js';
import { ApiError, asApiError, type api } from '../../data/http.js';
import type { OriginalSpec, ReviewPlan } from '../../data/review.js';
import { href } from '../../shell/router.js';

const STALE = 'Somebody changed the spec after this review. Cancel, and review your text again.';

function headline({ kind, name, action, version, restarts, runs, retries, stopped }: api.SpecChange): string {
  const subject = `${kind} ${name}`;
  if (action === 'create') return `Create the ${subject}.`;
  if (action === 'scale') return `Scale the ${subject}.`;
  if (action === 'none')
    return `The ${subject} is unchanged.${retries ? ' Its deployment is tried again.' : ''}`;
  if (stopped === true) return `Update the ${subject} to version ${version}. It stays stopped.`;
  const consequence = restarts ? ', which replaces its instances' : runs ? ', which runs it now' : '';
  return `Update the ${subject} to version ${version}${consequence}.`;
}

interface PlanProps {
  readonly plan: ReviewPlan;
  readonly warnings: readonly api.TextProblem[];
  readonly original: OriginalSpec | null;
  readonly onApplied: () => void;
  readonly onClose: () => void;
}

export function ConfirmPlan({
  plan: { changes, request, managers },
  warnings,
  original,
  onApplied,
  onClose,
}: PlanProps) {
  const edited = changes.find(({ kind, name }) => kind === original?.kind && name === original.name);
  const shown = edited ?? changes[0]!;
  const apply = async (): Promise<void> => {
    await call('Orchestrator/Apply', request).catch((error: unknown) => {
      const { code } = asApiError(error);
      throw code === 'BAD_VERSION' ? new ApiError({ code, message: STALE }) : error;
    });
    onApplied();
    location.hash = href(`${shown.kind}s`, shown.name);
  };
  return (
    <Confirm
      wide
      label="Apply"
      question="Apply these changes?"
      done="The spec is applied."
      run={apply}
      onClose={onClose}
    >
      {changes.map((change) => (
        <>
          <p>{headline(change)}</p>
          {change !== edited && change.before_json !== '' && change.action !== 'none' && (
            <Notice tone="warn">
              The {change.kind} {change.name} exists, and this text replaces its spec.
            </Notice>
          )}
          {change.grant_warning !== undefined && <Notice tone="warn">{change.grant_warning}</Notice>}
          {change.before_json !== '' && change.after_json !== '' && (
            <Changes from={change.before_json} to={change.after_json} />
          )}
        </>
      ))}
      {original !== null && edited === undefined && (
        <Notice tone="warn">
          The text no longer names the {original.kind} {original.name}, which stays as it is.
        </Notice>
      )}
      {managers.map((manager) => (
        <Notice tone="warn">
          This is managed by <strong>{manager}</strong>, whose next update may undo your change.
        </Notice>
      ))}
      {warnings.map(({ line, message }) => (
        <Notice tone="warn">
          {line > 0 && <strong>Line {line}: </strong>}
          <Prose text={message} />
        </Notice>
      ))}
    </Confirm>
  );
}
