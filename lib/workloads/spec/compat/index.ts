/** Encodes and decodes specs as they are stored and sent. This entry loads no schema, so the SDK can import it cheaply. */
import { canonicalJson } from '../canonical.js';
import type { Spec } from '../parse.js';
import { withLaterDefaults, withoutLaterDefaults } from './defaults.js';

export { newKeysInUse, withLaterDefaults, withoutLaterDefaults } from './defaults.js';

/** Returns a spec's stored JSON. Equal specs give equal texts in every release that knows their keys. */
export function encodeSpec(spec: Spec): string {
  return canonicalJson(withoutLaterDefaults(spec));
}

/** Reads a spec that a master of any release has stored or sent. It does not validate: what is stored keeps running. */
export function decodeSpec(json: string): Spec {
  return withLaterDefaults(JSON.parse(json) as Spec);
}

export { localUpload } from './local-upload.js';
export { storedKind, withImportDone, withVolumeSize } from './volumes.js';
