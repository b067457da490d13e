/**
 * Reports keys without a value. Such a key counts as absent, but often a template's variable was not set and the
 * default is not what was meant.
 */
import {
  Unquoted,
  alternatives,
  childOf,
  definedKeys,
  isBlank,
  isRecord,
  type KeyPath,
  type Problem,
  type Shape,
} from '../../../base/documents/index.js';

/** The keys for which an empty value is an error, each with the harm that its default would do. */
const CONSEQUENCES: ReadonlyMap<string, string> = new Map([
  ['kind', 'it would be a service'],
  ['image', 'the command would run on the agent itself'],
  ['user', "it would run as the image's or the agent's user"],
  ['role', 'it would have the default role'],
  ['network', 'it would have the default network'],
  ['instances', 'there would be one instance'],
  ['timeZone', 'the schedule would be in UTC'],
  ['paused', 'the job would run'],
  ['manual', 'the job would run'],
  ['readOnly', 'the mount would be writable'],
  ['allow', 'every address would be served'],
  ['basicAuth', 'no password would be asked for'],
  ['rateLimit', 'the rate would have no limit'],
]);

export interface Remarks {
  readonly problems: Problem[];
  readonly warnings: Problem[];
}

function hasTrigger({ schedule, parents, manual }: Record<string, unknown>): boolean {
  const isSet = (value: unknown): boolean =>
    value !== undefined && !isBlank(value) && !(Array.isArray(value) && value.length === 0);
  return isSet(schedule) || isSet(parents) || (isSet(manual) && (manual as Unquoted).value !== false);
}

/**
 * Reports the empty keys in a value, at any depth. It ignores an explicit `null`, and a list or section whose lines are
 * all commented out.
 */
export function checkEmptyKeys(
  value: unknown,
  shape: Shape | undefined,
  remarks: Remarks,
  at: KeyPath = [],
): void {
  if (shape === undefined) return;
  if (Array.isArray(value))
    value.forEach((item, i) => checkEmptyKeys(item, childOf(shape, i), remarks, [...at, i]));
  if (!isRecord(value)) return;
  const defined = definedKeys(shape);
  for (const [key, child] of Object.entries(value)) {
    if (typeof child === 'string' || !defined.includes(key)) continue;
    const path = [...at, key];
    if (!isBlank(child)) {
      checkEmptyKeys(child, childOf(shape, key), remarks, path);
      continue;
    }
    const refuse = (consequence: string): number =>
      remarks.problems.push({
        path,
        text: `has no value, so ${consequence}: give it one, or remove the key`,
      });
    const isEmpty = child instanceof Unquoted && child.text === '';
    const isScalar = alternatives(childOf(shape, key)).some(
      ({ type }) => type !== 'object' && type !== 'array',
    );
    if ((key === 'schedule' || key === 'parents') && !hasTrigger(value))
      refuse('the job would run once, now');
    else if (!isEmpty || key === 'description') continue;
    else if (CONSEQUENCES.has(key)) refuse(CONSEQUENCES.get(key)!);
    else if (key === 'lb')
      remarks.warnings.push({
        path,
        text: 'has no value, so the port is not balanced. For the defaults write `lb: {}`',
      });
    else if (isScalar)
      remarks.warnings.push({
        path,
        text: 'has no value, and counts as absent: give it one, or remove the key',
      });
  }
}
