// A package's settings end up in its variables and files, so the record of its installation must hide them too.
import { z } from 'zod';
import { isTooDeep } from '../../base/documents/index.js';
import { HIDDEN_VALUE } from '../../base/primitives/index.js';

export const PACKAGE_ANNOTATION = 'tepui.package';

type Annotations = Readonly<Record<string, string>>;

const values = z.record(z.string(), z.unknown());
const recordSchema = z.looseObject({ settings: values, params: values });

/** Whoever writes a spec can write any annotation, so one that has another form is ignored. */
function readRecord(annotations: Annotations): z.infer<typeof recordSchema> | undefined {
  const text = annotations[PACKAGE_ANNOTATION];
  if (text === undefined) return undefined;
  try {
    const record: unknown = JSON.parse(text);
    return isTooDeep(record) ? undefined : recordSchema.parse(record);
  } catch {
    return undefined;
  }
}

/** Hides the texts and lists that the user has set. A client needs those that the endpoints and commands use, so they stay. */
export function withHiddenSettings(annotations: Annotations): Annotations {
  const record = readRecord(annotations);
  if (record === undefined) return annotations;
  const { settings, params, operations = {} } = record;
  const used = new Set(JSON.stringify(operations).match(/(?<=\bparams\.)\w+/g));
  for (const name of Object.keys(settings)) {
    const value = params[name];
    const isText = (typeof value === 'string' || Array.isArray(value)) && value.length > 0;
    if (!isText || used.has(name)) continue;
    settings[name] = HIDDEN_VALUE;
    params[name] = Array.isArray(value) ? [HIDDEN_VALUE] : HIDDEN_VALUE;
  }
  return { ...annotations, [PACKAGE_ANNOTATION]: JSON.stringify(record) };
}

export function hasHiddenSettings(annotations: Annotations): boolean {
  return Object.values(readRecord(annotations)?.settings ?? {}).includes(HIDDEN_VALUE);
}
