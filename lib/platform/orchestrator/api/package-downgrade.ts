// The warning about an apply that replaces a package with an older version of it, as an older CLI's `upgrade` does.
import { z } from 'zod';
import { orElse } from '../../../base/primitives/index.js';
import type { Problem, Spec } from '../../../workloads/spec/index.js';

const recordSchema = z.object({ package: z.string().max(100), version: z.string().max(100) });

export function downgradeWarnings(spec: Spec, stored: Spec | undefined): Problem[] {
  const [before, after] = [readRecord(stored), readRecord(spec)];
  if (before === undefined || after?.package !== before.package) return [];
  if (after.version.localeCompare(before.version, 'en', { numeric: true }) >= 0) return [];
  const text = `this takes the package ${before.package} back from version ${before.version} to ${after.version}, without the newer version's features. If that is not meant, upgrade this CLI, which contains the packages, and run \`tepui upgrade\` again`;
  return [{ path: [], text }];
}

/** Returns the package and version in the spec's annotation, if valid. Anyone who applies a service can write any text there. */
function readRecord(spec: Spec | undefined): z.infer<typeof recordSchema> | undefined {
  const text = spec?.annotations['tepui.package'];
  if (text === undefined) return undefined;
  return orElse(undefined, () => recordSchema.parse(JSON.parse(text)));
}
