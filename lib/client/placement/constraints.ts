import { RE2JS, RE2JSException } from 're2js';
import { TepuiError } from '../../base/index.js';
import type { Tally } from './tallies.js';
import type { Constraint } from './types.js';

const OPERATORS = ['UNIQUE', 'CLUSTER', 'GROUP_BY', 'LIKE', 'UNLIKE', 'MAX_PER', 'IS'];
const PROPERTIES = ['@hostname', '@region', '@zone'];
const LONGEST_PATTERN = 1_024;
/** Matching takes time in proportion to this and to the length of the text. */
const LARGEST_PROGRAM = 2_000;
const COUNT = /^[1-9]\d{0,8}$/;

export function describeConstraint({ field, operator, value }: Constraint): string {
  return value === undefined || value === '' ? `${field} ${operator}` : `${field} ${operator} ${value}`;
}

/** Why the constraint is invalid, or null. */
export function constraintFault(constraint: {
  readonly field: string;
  readonly operator: string;
  readonly value?: string | undefined;
}): string | null {
  const { field, operator, value = '' } = constraint;
  if (field === '') return 'the field is empty; write hostname, @region, @zone or the name of an attribute';
  if (field.startsWith('@') && !PROPERTIES.includes(field))
    return `${field} is not a property of agents; write ${PROPERTIES.join(', ')} or the name of an attribute`;
  switch (operator) {
    case 'UNIQUE':
      return value === '' ? null : 'UNIQUE takes no value; use MAX_PER to allow more than one task';
    case 'CLUSTER':
      return null;
    case 'GROUP_BY':
      return value === '' || value === 'inf' || COUNT.test(value)
        ? null
        : `GROUP_BY takes the number of groups, such as 3, not ${JSON.stringify(value)}`;
    case 'MAX_PER':
      return COUNT.test(value)
        ? null
        : `MAX_PER needs a number of tasks, such as 2, not ${JSON.stringify(value)}`;
    case 'IS':
      return value === '' ? 'IS needs a value' : null;
    case 'LIKE':
    case 'UNLIKE':
      return value === '' ? `${operator} needs a regular expression` : patternFault(value);
    default:
      return `${JSON.stringify(operator)} is not an operator; write one of ${OPERATORS.join(', ')}`;
  }
}

function patternFault(source: string): string | null {
  if (source.length > LONGEST_PATTERN)
    return `the regular expression has ${source.length} characters; the limit is ${LONGEST_PATTERN}`;
  try {
    const size = RE2JS.compile(source).programSize();
    if (size <= LARGEST_PROGRAM) return null;
    return `${JSON.stringify(source)} compiles to ${size} instructions; simplify it to at most ${LARGEST_PROGRAM}`;
  } catch (error) {
    if (!(error instanceof RE2JSException)) throw error;
    return `${JSON.stringify(source)} is not in RE2 syntax: ${error.message}`;
  }
}

/** Throws INVALID_ARGUMENT. */
export function checkConstraint(constraint: Constraint): void {
  const fault = constraintFault(constraint);
  if (fault !== null)
    throw new TepuiError('INVALID_ARGUMENT', `constraint ${describeConstraint(constraint)}: ${fault}`);
}

/** The part of a constraint that depends on the agent alone. As in Marathon, only UNLIKE accepts a missing field. */
export function valueTest({ operator, value = '' }: Constraint): (found: string | undefined) => boolean {
  if (operator === 'LIKE' || operator === 'UNLIKE') {
    const pattern = RE2JS.compile(value);
    return (found) => (found !== undefined && pattern.testExact(found)) === (operator === 'LIKE');
  }
  if (operator === 'IS') return (found) => found === value || sameNumber(found, value);
  if (operator === 'CLUSTER' && value !== '') return (found) => found === value;
  return (found) => found !== undefined;
}

/** Scalars are equal to three decimal digits, so that `1.0` matches the attribute `1`. */
function sameNumber(found: string | undefined, value: string): boolean {
  const decimal = /^-?\d+(\.\d+)?$/;
  if (found === undefined || !decimal.test(value) || String(Number(found)) !== found) return false;
  return Math.round(Number(found) * 1000) === Math.round(Number(value) * 1000);
}

/** Whether the constraint depends on where the group's other tasks are. */
export function countsTasks({ operator, value = '' }: Constraint): boolean {
  return operator === 'CLUSTER' ? value === '' : ['UNIQUE', 'MAX_PER', 'GROUP_BY'].includes(operator);
}

/** For the tally as it is now: whether a value that has `count` tasks may take one more. */
export function countTest({ operator, value = '' }: Constraint, tally: Tally): (count: number) => boolean {
  if (operator === 'CLUSTER') return (count) => count === tally.total;
  if (operator === 'GROUP_BY') {
    const { groups, fewest } = tally.smallestGroup();
    const allowed = groups >= (value === 'inf' ? Infinity : Number(value)) ? fewest : 0;
    return (count) => count <= allowed;
  }
  const most = operator === 'UNIQUE' ? 1 : Number(value);
  return (count) => count < most;
}
