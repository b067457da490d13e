// Hides the settings in the record of a package's installation, because they end up in the package's variables and
// files.
import { z } from 'zod';
import { isTooDeep } from '../../base/documents/index.js';
import { HIDDEN_VALUE } from '../../base/primitives/index.js';

export const PACKAGE_ANNOTATION = 'tepui.package';

type Annotations = Readonly<Record<string, string>>;

const values = z.record(z.string(), z.unknown());
const recordSchema = z.looseObject({ settings: values, params: values });

/** Parses a package's annotation. A malformed one is ignored, since whoever writes a spec can write any annotation. */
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

/**
 * Hides the text and list settings that the user has set. Those that the package's endpoints and commands use stay
 * visible, because a client needs them.
 */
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
