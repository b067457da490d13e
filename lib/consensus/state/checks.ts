import { UUID_BYTES, utf8Length } from '../../base/primitives/index.js';
import type { Resources } from '../../base/resources/index.js';
import type { StateLimits } from './limits.js';
import type { Subject } from './refusals/subjects.js';
import type { Refusal } from './command-context.js';
import { refusal } from './refusals/refusal.js';

/**
 * Validates an id. Ids become parts of sandbox paths and of addresses, so they may not contain slashes, backslashes,
 * spaces or control characters.
 */
export function idFault(subject: Subject, id: string, limits: StateLimits): Refusal | null {
  const long = textFault(subject, id, limits.idBytes);
  if (long !== null) return long;
  if (id === '' || id === '.' || id === '..') return refusal('emptyId', subject, id);
  for (let i = 0; i < id.length; i++) {
    const c = id.charCodeAt(i);
    if (c <= 0x20 || c === 0x7f || c === SLASH || c === BACKSLASH)
      return refusal('idCharacter', subject, c, i);
  }
  return null;
}

/** Validates an id by Mesos's rules, which allow spaces. */
export function mesosIdFault(subject: Subject, id: string, limits: StateLimits): Refusal | null {
  const long = textFault(subject, id, limits.idBytes);
  if (long !== null) return long;
  if (id === '' || id === '.' || id === '..') return refusal('emptyMesosId', subject);
  for (let i = 0; i < id.length; i++) {
    const c = id.charCodeAt(i);
    if (c < 0x20 || c === 0x7f || c === SLASH || c === BACKSLASH)
      return refusal('mesosIdCharacter', subject, id, c, i);
  }
  return null;
}

/**
 * Returns a refusal if there are too many kinds of resources. `cpus`, `mem`, `disk` and `ports` are allowed in addition
 * to the limit `namedResources`.
 */
export function resourceKindsFault(
  owner: Subject,
  resources: Resources,
  limits: StateLimits,
  id: string = '',
): Refusal | null {
  const limit = limits.namedResources + 4;
  return resources.length <= limit ? null : refusal('tooManyKinds', owner, id, resources.length, limit);
}

const SLASH = 0x2f;
const BACKSLASH = 0x5c;

/** Returns a refusal if the text takes more than `limit` bytes in UTF-8. */
export function textFault(subject: Subject, text: string, limit: number): Refusal | null {
  // A UTF-16 unit takes at most three bytes in UTF-8, so short texts need not be measured.
  if (text.length * 3 <= limit) return null;
  const bytes = utf8Length(text);
  return bytes <= limit ? null : refusal('textTooLong', subject, bytes, limit);
}

export function lengthFault(subject: Subject, bytes: number, limit: number, id: string = ''): Refusal | null {
  return bytes <= limit ? null : refusal('tooLong', subject, id, bytes, limit);
}

export function countFault(subject: Subject, count: number, limit: number): Refusal | null {
  return count <= limit ? null : refusal('tooMany', subject, count, limit);
}

export function uuidFault(what: string, uuid: Uint8Array): Refusal | null {
  if (uuid.length === UUID_BYTES) return null;
  return { code: 'INVALID_ARGUMENT', message: `${what} of ${uuid.length} bytes, not ${UUID_BYTES}` };
}

/** Returns whether the texts are sorted and free of duplicates. */
export function isSortedSet(texts: readonly string[]): boolean {
  return texts.every((text, i) => i === 0 || texts[i - 1]! < text);
}

export function firstFault(...faults: readonly (Refusal | null)[]): Refusal | null {
  return faults.find((fault) => fault !== null) ?? null;
}
