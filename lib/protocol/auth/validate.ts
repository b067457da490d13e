import { TepuiError } from '../../base/primitives/index.js';
import { isAction, targetKindsOf } from './actions.js';
import { isException } from './patterns.js';
import { BUILT_IN_POLICIES, type Policy } from './policies.js';
import {
  RULE_KEYS,
  actionsNamed,
  actionsOf,
  allowsOnlyImages,
  restrictedKinds,
  type AuthorizationRule,
} from './rules.js';

const POLICY_NAME = /^[A-Za-z0-9][\w.@-]{0,99}$/;
/**
 * The valid names of principals. A colon is forbidden, because Basic credentials cannot carry it in a name, and because
 * it marks names that come from certificates and OIDC issuers.
 */
const PRINCIPAL_NAME = /^(?![-$])[^\p{C}\s:*]{1,200}$/u;
const MOST_RULES = 200;
const MOST_ITEMS = 1_000;
const LONGEST_TEXT = 1_024;

export interface PolicyFault {
  /** The keys and array indexes that lead from the policy to the invalid value. */
  readonly path: readonly (string | number)[];
  readonly text: string;
}

/** Validates a custom policy. Returns the first problem, or null if the policy is valid. */
export function policyFault(policy: Policy): PolicyFault | null {
  const { name, description = '', rules } = policy;
  if (!POLICY_NAME.test(name)) return fault(['name'], 'must be 1 to 100 letters, digits and ._@-');
  if (BUILT_IN_POLICIES.some((one) => one.name === name)) {
    return fault(['name'], `${name} is a built-in policy; choose another name`);
  }
  if (policy.team && !POLICY_NAME.test(policy.team))
    return fault(['team'], 'must be 1 to 100 letters, digits and ._@-');
  if (description.length > LONGEST_TEXT)
    return fault(['description'], `has more than ${LONGEST_TEXT} characters`);
  if (rules.length === 0 || rules.length > MOST_RULES)
    return fault(['rules'], `must have 1 to ${MOST_RULES} rules`);
  const subjects = listFault(['principals'], policy.principals) ?? listFault(['groups'], policy.groups);
  return rules.reduce((found, rule, i) => found ?? ruleFault(['rules', i], rule), subjects);
}

/** Formats a problem with its path, such as `rules.0.roles.1: must …`. */
export function describeFault({ path, text }: PolicyFault): string {
  return `${path.join('.')}: ${text}`;
}

/** Throws INVALID_ARGUMENT unless `name` is valid as the principal of a token. */
export function checkPrincipalName(name: string): void {
  if (PRINCIPAL_NAME.test(name)) return;
  throw new TepuiError(
    'INVALID_ARGUMENT',
    'a principal has 1 to 200 characters, no space, colon or asterisk, and no - or $ at its start',
  );
}

function ruleFault(at: PolicyFault['path'], rule: AuthorizationRule): PolicyFault | null {
  for (const key of ['actions', ...Object.values(RULE_KEYS)] as const) {
    if (key === 'users' && allowsOnlyImages(rule)) continue;
    const found = listFault([...at, key], rule[key]);
    if (found !== null) return found;
  }
  if (rule.actions.length === 0) return fault([...at, 'actions'], 'must name an action');
  const path = rule.paths?.findIndex((one) => !/^-?(\/|(\/[^/*]+)+)$/.test(one)) ?? -1;
  if (path >= 0)
    return fault([...at, 'paths', path], 'must be a path such as /team-a; it covers the znodes below it');
  for (const [i, action] of rule.actions.entries()) {
    const text = actionFault(action, rule);
    if (text !== null) return fault([...at, 'actions', i], text);
  }
  return null;
}

function actionFault(action: string, rule: AuthorizationRule): string | null {
  if (actionsNamed(action).length === 0) {
    return `there is no action ${JSON.stringify(action)}; \`tepui policies actions\` lists them`;
  }
  if (actionsOf({ ...rule, actions: [action] }).length > 0) return null;
  const keys = restrictedKinds(rule).map((kind) => RULE_KEYS[kind]);
  const own = isAction(action) ? targetKindsOf(action).map((kind) => RULE_KEYS[kind]) : [];
  const only = own.length === 0 ? '' : `, only by ${own.join(', ')}`;
  return `${action} cannot be restricted by ${keys.join(' or ')}${only}; give it a rule of its own`;
}

function listFault(at: PolicyFault['path'], list: readonly string[] = []): PolicyFault | null {
  if (list.length > MOST_ITEMS) return fault(at, `has ${list.length} entries; the limit is ${MOST_ITEMS}`);
  if (list.length > 0 && list.every(isException))
    return fault(at, 'has only exceptions; add "*" to mean all others');
  for (const [i, item] of list.entries()) {
    if (item === '' || item.length > LONGEST_TEXT)
      return fault([...at, i], `must have 1 to ${LONGEST_TEXT} characters`);
    if (item.slice(0, -1).includes('*')) return fault([...at, i], 'may have * only at its end');
  }
  return null;
}

function fault(path: PolicyFault['path'], text: string): PolicyFault {
  return { path, text };
}
