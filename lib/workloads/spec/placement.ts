/** The keys that say on which agents instances and runs may be placed. */
import { z } from 'zod';
import { constraintFault } from './constraints/index.js';
import { line, listOf, serviceName, withShortForm } from './fields.js';

const OPERATORS = ['UNIQUE', 'CLUSTER', 'GROUP_BY', 'LIKE', 'UNLIKE', 'MAX_PER', 'IS'] as const;

const field = line.describe("`hostname`, `@region`, `@zone`, or the name of an agent's attribute.");
const operator = z.enum(OPERATORS).describe("One of Marathon's operators.");
const value = line
  .optional()
  .describe('A regular expression for LIKE and UNLIKE, a number for MAX_PER and GROUP_BY, otherwise text.');

function checkRule(
  { field, operator, value }: Partial<Record<'field' | 'operator' | 'value', string | undefined>>,
  context: z.RefinementCtx,
): void {
  const message =
    field === undefined || operator === undefined ? null : constraintFault({ field, operator, value });
  if (message !== null) context.addIssue({ code: 'custom', message });
}

/** Expands the short form of a rule, such as `rack LIKE a.*`. Colons may separate the parts, as in Marathon's UI. */
function expand(short: string): object {
  const [, field, operator, value] =
    /^([^\s:]+)(?:[\s:]+([^\s:]+)(?:[\s:]\s*(.+))?)?$/s.exec(short.trim()) ?? [];
  return { field, operator: operator?.toUpperCase(), value };
}

const constraint = withShortForm(z.strictObject({ field, operator, value }).superRefine(checkRule), expand);

const affinity = withShortForm(
  z
    .strictObject({
      field: field.optional(),
      operator: z
        .enum(['IS', 'LIKE', 'UNLIKE'])
        .optional()
        .describe('How the field is compared with the value.'),
      value: value.describe('Text for IS, and a regular expression for LIKE and UNLIKE.'),
      service: serviceName
        .optional()
        .describe('In place of a rule: agents that run an instance of this service.'),
      weight: z
        .int()
        .min(-100)
        .max(100)
        .default(50)
        .describe('How much it counts. A negative weight avoids.'),
    })
    .superRefine((rule, context) => {
      const parts = [rule.field, rule.operator].filter((part) => part !== undefined).length;
      if (parts !== (rule.service === undefined ? 2 : 0))
        context.addIssue({ code: 'custom', message: 'needs either field and operator, or service' });
      checkRule(rule, context);
    }),
  expand,
);

export const placement = {
  constraints: listOf(constraint, 64)
    .default([])
    .describe('Rules that an agent must meet, such as `hostname UNIQUE` or `rack LIKE a.*`.'),
  affinity: listOf(affinity, 64)
    .default([])
    .describe('Rules that make an agent preferred, but not required.'),
  spread: z
    .array(line)
    .max(8)
    .default([])
    .describe('Fields, such as `@zone`, over whose values the instances are spread where possible.'),
  packing: z
    .enum(['spread', 'binpack'])
    .default('spread')
    .describe(
      "Whether the emptiest or the fullest agent that fits is preferred. `spread` first keeps a service's instances apart.",
    ),
  priority: z.int().min(0).max(100).default(50).describe('Work of a higher priority is placed first.'),
  preempt: z
    .boolean()
    .default(false)
    .describe('Whether work of a lower priority is stopped if this does not fit.'),
};
