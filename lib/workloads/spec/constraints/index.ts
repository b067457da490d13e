// Validates placement constraints. This is a separate entry point, so that the SDK's placer does not load the schemas.
import { RE2JS, RE2JSException } from 're2js';

const OPERATORS = ['UNIQUE', 'CLUSTER', 'GROUP_BY', 'LIKE', 'UNLIKE', 'MAX_PER', 'IS'];
const PROPERTIES = ['@hostname', '@region', '@zone'];
const LONGEST_PATTERN = 1_024;
/** The most instructions of a compiled regular expression. Matching time grows with this and with the text's length. */
const LARGEST_PROGRAM = 2_000;
const COUNT = /^[1-9]\d{0,8}$/;

/** Returns why no agent can have the field, or null if the field is valid. */
export function fieldFault(field: string): string | null {
  if (field === '') return 'the field is empty; write hostname, @region, @zone or the name of an attribute';
  if (field.startsWith('@') && !PROPERTIES.includes(field))
    return `${field} is not a property of agents; write ${PROPERTIES.join(', ')} or the name of an attribute`;
  return null;
}

/** Returns why the constraint is invalid, or null if it is valid. */
export function constraintFault(constraint: {
  readonly field: string;
  readonly operator: string;
  readonly value?: string | undefined;
}): string | null {
  const { field, operator, value = '' } = constraint;
  const fault = fieldFault(field);
  if (fault !== null) return fault;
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
