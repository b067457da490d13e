import { agentSchema } from '../../../../lib/programs/node/config/agent-schema.js';
import { masterSchema } from '../../../../lib/programs/node/config/master-schema.js';
import { childOf, definedKeys, shapeOf, wordsIn, type Shape } from '../../../../lib/base/documents/index.js';
import { code, prose, table } from './markdown.js';

export function configurationReference(): string {
  return Object.entries({ Master: masterSchema, Agent: agentSchema })
    .map(
      ([title, schema]) =>
        `## ${title}\n\n${table(['Key', 'Default', 'Meaning'], rows(shapeOf(schema), ''))}`,
    )
    .join('\n\n');
}

function rows(section: Shape, prefix: string): string[][] {
  return definedKeys(section).flatMap((key) => {
    const shape = childOf(section, key) ?? {};
    const name = prefix + key;
    if (shape.description === undefined) throw new Error(`The configuration key ${name} has no .describe()`);
    const required = section.required?.includes(key) === true;
    const meaning = [prose(shape.description), ...limits(shape)].join(' ');
    return [[code(name), required ? 'required' : defaultOf(shape), meaning], ...rows(shape, `${name}.`)];
  });
}

/** A description that states the default wins, since a computed default differs from host to host. */
function defaultOf({ default: value, description = '' }: Shape): string {
  if (value === undefined || description.includes('Default:')) return '';
  const text = JSON.stringify(value).replaceAll('"', '').replaceAll(',', ', ');
  return text === '{}' || text === '[]' ? '' : code(text);
}

function limits(shape: Shape): string[] {
  const { minimum, maximum = Number.MAX_SAFE_INTEGER } = shape;
  if (minimum !== undefined && maximum < Number.MAX_SAFE_INTEGER) return [`Range: ${minimum} to ${maximum}.`];
  const words = wordsIn(shape);
  return words.length > 1 ? [`One of ${words.map(code).join(', ')}.`] : [];
}
