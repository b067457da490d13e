/** The steps that apps and pods share on their way to a spec: parsing, normalizing, building and validating. */
import type { z } from 'zod';
import { isRecord, type KeyPath, type Problem } from '../../../base/documents/index.js';
import { text as fieldText } from '../fields.js';
import { checkSpec, sizeProblem } from '../parse.js';
import type { ServiceSpec } from '../service.js';
import { encodeSpec } from '../compat/index.js';
import type { MarathonNotes } from './common.js';
import { parseLeniently, withoutNulls } from './reading.js';
import { WRITTEN_ANNOTATION, withWritten, withoutWritten, type JsonRecord } from './written.js';

/** The result of a translation: a service with warnings, or problems. The paths of both name Marathon's fields. */
export type Translated =
  | {
      readonly spec: ServiceSpec;
      /** Warnings about fields that have no effect, or another effect than in Marathon. */
      readonly warnings?: readonly Problem[];
      /** The client's JSON, normalized as Marathon would do it. */
      readonly written?: JsonRecord;
      readonly problems?: never;
    }
  | {
      readonly spec?: never;
      readonly warnings?: never;
      readonly written?: never;
      readonly problems: readonly Problem[];
    };

/** Maps a spec's key to the path of Marathon's field for it. The entry `key[]` is used for the items of the list `key`. */
export type FieldNames = Readonly<Record<string, KeyPath>>;

export function marathonPath(path: KeyPath, names: FieldNames): KeyPath {
  const [key, index] = path;
  const named = names[path.slice(0, 2).join('.')] ?? names[String(key)];
  const items = typeof index === 'number' ? names[`${key}[]`] : undefined;
  return items === undefined ? (named ?? path) : [...items, ...path.slice(1)];
}

/** The steps that translate a Marathon app or pod to a spec. `plain` goes the other way, from the spec to JSON. */
interface Mapping<Value> {
  readonly names: FieldNames;
  readonly normalize: (value: Value, notes: MarathonNotes) => Value;
  readonly build: (value: Value, notes: MarathonNotes) => object;
  readonly plain: (spec: ServiceSpec, instances: number) => JsonRecord;
}

/** Annotates a spec so that Marathon's API returns the client's JSON, `written`. If that is too large, warns instead. */
export function annotateTranslation(
  spec: ServiceSpec,
  shown: JsonRecord,
  written: JsonRecord,
  warnings: readonly Problem[],
): Translated {
  const annotated = withWritten(spec, shown, written, warnings.length > 0);
  const kept = annotated.annotations[WRITTEN_ANNOTATION];
  if (
    kept === undefined ||
    (fieldText.safeParse(kept).success && sizeProblem(encodeSpec(annotated)) === undefined)
  )
    return { spec: annotated, warnings, written };
  const text = 'the definition is too large to be kept as it was written, so it reads back as its spec says';
  return { spec: withoutWritten(spec), warnings: [...warnings, { path: [], text }], written };
}

/** Translates Marathon's JSON to a spec through `mapping`, and validates the spec. */
export function translate<T extends z.ZodType<JsonRecord>>(
  schema: T,
  json: unknown,
  mapping: Mapping<z.output<T>>,
): Translated {
  const definition = isRecord(json) ? { ...json, tasks: undefined, readinessCheckResults: undefined } : {};
  const tooLarge = sizeProblem(JSON.stringify(definition));
  if (tooLarge !== undefined) return { problems: [tooLarge] };
  const { value, problems, warnings } = parseLeniently(schema, json);
  if (value === undefined) return { problems };
  const notes: MarathonNotes = {
    refuse: (path, text) => problems.push({ path, text }),
    warn: (path, text) => warnings.push({ path, text }),
  };
  const written = mapping.normalize(value, notes);
  const input = mapping.build(written, notes);
  if (problems.length > 0) return { problems };
  const checked = checkSpec(withoutNulls(input));
  if (checked.spec === undefined)
    return {
      problems: checked.problems.map(({ path, text }) => ({ path: marathonPath(path, mapping.names), text })),
    };
  const spec = checked.spec as ServiceSpec;
  return annotateTranslation(spec, mapping.plain(spec, 1), written, warnings);
}
