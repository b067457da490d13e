// The reference page and the JSON Schema of services and jobs, both from their zod schemas.
import {
  alternativeOf,
  childOf,
  definedKeys,
  isRecord,
  wordsIn,
  type Shape,
} from '../../../../lib/base/documents/index.js';
import { shapeOfKind } from '../../../../lib/workloads/spec/parse.js';
import { code, mergeRepeated, prose, table } from './markdown.js';

const UNITS: Readonly<Record<string, string>> = {
  seconds: 'duration',
  megabytes: 'size',
  share: 'share',
  cpus: 'number',
};

export function specReference(): string {
  const [service, job] = [shapeOfKind('service'), shapeOfKind('job')];
  const shared = definedKeys(service).filter(
    (key) => key !== 'kind' && key !== 'name' && definedKeys(job).includes(key),
  );
  const own = (shape: Shape): string[] => definedKeys(shape).filter((key) => !shared.includes(key));
  const section = (title: string, keyRows: readonly string[][]): string =>
    `## ${title}\n\n${table(['Key', 'Value', 'Default', 'Meaning'], keyRows)}`;
  const volume = shapeOfKind('volume');
  const lb = childOf(childOf(childOf(service, 'ports') ?? {}, 0) ?? {}, 'lb') ?? {};
  const sharedRows = mergeRepeated(
    rows(service, shared, ''),
    rows(lb, definedKeys(lb), ''),
    'As in `ports[].lb`.',
    'ports[].lb.routes[].',
  );
  const volumeRows = rows(volume, definedKeys(volume), '');
  let serviceRows = rows(service, own(service), '');
  const health = childOf(service, 'health') ?? {};
  const healthRows = rows(health, definedKeys(health), '');
  for (const prefix of ['ready.', 'extraHealth[].'])
    serviceRows = mergeRepeated(serviceRows, healthRows, 'As in `health`.', prefix);
  serviceRows = mergeRepeated(serviceRows, volumeRows, 'As for a [volume](#keys-of-volumes).', 'volumes[].');
  return [
    section('Keys of services and jobs', sharedRows),
    section('Keys of services', serviceRows),
    section('Keys of jobs', rows(job, own(job), '')),
    section(
      'Keys of volumes',
      mergeRepeated(volumeRows, sharedRows, 'As for [services and jobs](#keys-of-services-and-jobs).'),
    ),
  ].join('\n\n');
}

function rows(section: Shape, keys: readonly string[], prefix: string): string[][] {
  return keys.flatMap((key) => {
    const shape = childOf(section, key) ?? {};
    if (shape.description === undefined) throw new Error(`The spec key ${prefix}${key} has no .describe()`);
    const required = alternativeOf(section, 'object')?.required?.includes(key) === true && key !== 'content';
    const row = [
      code(prefix + key),
      key === 'envFile' ? 'text or list' : kindOf(shape),
      required ? 'required' : defaultOf(shape),
      prose(shape.description),
    ];
    // Its keys are those of the service's own container.
    if (key === 'sidecars') return [row];
    const item = childOf(shape, 0);
    return [row, ...rows(item ?? shape, definedKeys(item ?? shape), `${prefix}${key}${item ? '[]' : ''}.`)];
  });
}

function kindOf(shape: Shape): string {
  const number = alternativeOf(shape, 'number', 'integer');
  const words = wordsIn(shape).map(code);
  if (number !== undefined) return [UNITS[String(number['unit'])] ?? 'number', ...words].join(', ');
  if (words.length > 0) return [...(alternativeOf(shape, 'boolean') ? ['boolean'] : []), ...words].join(', ');
  if (alternativeOf(shape, 'array')) return alternativeOf(shape, 'string') ? 'text or list' : 'list';
  if (alternativeOf(shape, 'object')) return definedKeys(shape).length > 0 ? 'section' : 'map';
  return shape.type === 'boolean' ? 'boolean' : 'text';
}

function defaultOf(shape: Shape): string {
  const value = shape.default;
  if (value === undefined || typeof value === 'object') return '';
  const unit = alternativeOf(shape, 'number')?.['unit'];
  if (unit === 'share') return code(`${Number(value) * 100}%`);
  const suffix = value === 0 ? '' : unit === 'seconds' ? 's' : unit === 'megabytes' ? 'M' : '';
  return code(JSON.stringify(value).replaceAll('"', '') + suffix);
}

const QUANTITY: Shape = { type: 'string', pattern: String.raw`^(?:[\d_.]+ ?[A-Za-z%]* ?)+$` };

/** Widens a shape to what the reader converts: `10s` for a duration, `8080` for text, one item for a list. */
function asWritten(key: string, value: unknown): unknown {
  if (!isRecord(value) || key === 'properties') return value;
  const { description, default: fallback, unit, wholeItems: _, ...rest } = value;
  const shape = rest as Shape;
  const either = (...anyOf: unknown[]): object => ({ description, default: fallback, anyOf });
  if (unit !== undefined) return either(shape, QUANTITY);
  if (key === 'from') return { description, type: 'string' };
  if (key === 'envFile') {
    const properties = { path: { type: 'string' }, required: { type: 'boolean' }, format: { const: 'raw' } };
    const forms = [{ type: 'string' }, { type: 'object', properties, required: ['path'] }];
    return either(...forms, { type: 'array', items: { anyOf: forms } });
  }
  if (key === 'env')
    return either(shape, {
      type: 'array',
      items: { anyOf: [{ type: 'string', pattern: '=' }, { type: 'object' }] },
    });
  if (shape.type === 'array' && key !== 'sidecars' && !/^\d+$/.test(key))
    return either(shape, { type: 'string' });
  if (shape.type === 'string' && shape.pattern === undefined && wordsIn(shape).length === 0)
    return { ...value, type: ['string', 'number', 'boolean'] };
  if (shape.properties?.['from'] !== undefined) return { ...value, required: ['path'] };
  return { description, default: fallback, ...shape };
}

export function specJsonSchema(): string {
  const kinds = (['service', 'job', 'volume'] as const).map((kind) => {
    const { $schema: _, ...shape } = JSON.parse(JSON.stringify(shapeOfKind(kind)), asWritten) as Shape;
    return { ...shape, patternProperties: { '^x-|^\\$schema$': {} } };
  });
  const schema = {
    $schema: 'http://json-schema.org/draft-07/schema#',
    title: 'A service, job or volume of Tepui',
    anyOf: kinds,
  };
  // One line for each key, so that a change is a small diff and the file stays short.
  return `${JSON.stringify(schema).replaceAll(/(?="\w+":\{"description")/g, '\n')}\n`;
}
