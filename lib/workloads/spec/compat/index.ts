/** Specs as they are stored and sent. It loads no schema, so the SDK can import it at no cost. */
import { canonicalJson } from '../canonical.js';
import type { Spec } from '../parse.js';
import { withLaterDefaults, withoutLaterDefaults } from './defaults.js';

export { newKeysInUse, withLaterDefaults, withoutLaterDefaults } from './defaults.js';

/** Equal specs give equal texts, in every release that knows the keys that they use. */
export function encodeSpec(spec: Spec): string {
  return canonicalJson(withoutLaterDefaults(spec));
}

/** Reads a spec that a master of any release has stored or sent. It does not validate: what is stored keeps running. */
export function decodeSpec(json: string): Spec {
  return withLaterDefaults(JSON.parse(json) as Spec);
}

export { localUpload } from './local-upload.js';
export { storedKind, withImportDone, withVolumeSize } from './volumes.js';
