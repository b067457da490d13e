import path from 'node:path';
import type { api, mesos } from '../../../protocol/wire/index.js';

export type Uri = NonNullable<mesos.CommandInfo['uris']>[number];

type Location =
  | { readonly kind: 'file'; readonly path: string }
  | { readonly kind: 'http'; readonly url: string }
  | { readonly kind: 'upload'; readonly id: string }
  | { readonly kind: 'software'; readonly id: string }
  | { readonly kind: 'input'; readonly file: api.FileReference }
  | { readonly kind: 'data'; readonly base64: string };

/** Where an item's content comes from. If `sha256` is set, in hexadecimal, the content must have that checksum. */
export type FetchSource = Location & { readonly sha256?: string };

/** A tar archive as the CLI packs it. `sha256` is its digest before compression. */
export interface PackedArchive {
  readonly kind: 'bundle' | 'upload';
  readonly sha256?: string | undefined;
}

/** How to unpack an item. A `tar` archive may be compressed, and a `gzip` file holds a single file. */
export type ArchiveFormat =
  | PackedArchive
  | { readonly kind: 'tar' }
  | { readonly kind: 'zip' }
  | { readonly kind: 'gzip'; readonly output: string };

/** One thing to put into a sandbox: a validated URI of a command, or an input of a scheduler's task. */
export interface Item {
  /** The URI as messages and logs show it. */
  readonly label: string;
  readonly source: FetchSource;
  /** The destination, relative to the sandbox. */
  readonly output: string;
  readonly executable: boolean;
  readonly cache: boolean;
  /** How to unpack the item; null if it is not unpacked. */
  readonly archive: ArchiveFormat | null;
}

const LONGEST_LABEL = 300;

export function fetchError(label: string, cause: unknown): Error {
  return new Error(`Cannot fetch ${label}: ${messageOf(cause)}`, { cause });
}

export function messageOf(error: unknown): string {
  // Node reports a host whose addresses all failed as an AggregateError without a message.
  if (error instanceof AggregateError) return error.errors.map(messageOf).join('; ');
  return error instanceof Error ? error.message : String(error);
}

/** Parses a URI as Mesos does. Throws an error that names the URI if it is invalid. */
export function itemOf(uri: Uri): Item {
  const sha256 = /#sha256=([0-9a-f]{64})$/i.exec(uri.value)?.[1]?.toLowerCase();
  const value = uri.value
    .trimStart()
    .slice(0, sha256 === undefined ? undefined : -`#sha256=${sha256}`.length);
  const label = labelOf(/^data:/i.test(value) ? `data:… for ${uri.output_file ?? 'no file'}` : value);
  try {
    const source = { ...sourceOf(value, sha256), ...(sha256 !== undefined && { sha256 }) };
    if (source.kind === 'data' && uri.output_file === undefined) throw new Error('it needs an output_file');
    const basename = value.slice(value.lastIndexOf('/') + 1);
    const output = uri.output_file === undefined ? defaultOutput(value, basename) : outputOf(uri.output_file);
    const executable = uri.executable === true;
    const cache = uri.cache === true;
    // As in Mesos, a cached file also counts as an archive if the name in its URI has an archive's suffix.
    const archive = archiveOf(path.basename(output)) ?? (cache ? archiveOf(basename) : null);
    const extract = !executable && uri.extract !== false;
    const unpacked = extract && archive !== null ? (packedArchive(source, value, output) ?? archive) : null;
    return { label, source, output, executable, cache, archive: unpacked };
  } catch (error) {
    throw fetchError(label, error);
  }
}

/** Returns the URI for status updates and logs, without its password and its query string, which may be signed. */
function labelOf(value: string): string {
  const shown = value.includes('://') ? value.replace(/:\/\/[^/]*@/, '://…@').replace(/\?.*/s, '?…') : value;
  return JSON.stringify(shown.length > LONGEST_LABEL ? `${shown.slice(0, LONGEST_LABEL)}…` : shown);
}

function sourceOf(value: string, sha256: string | undefined): FetchSource {
  if (value.includes('\0')) throw new Error('it contains a NUL character');
  if (/^https?:\/\//i.test(value)) {
    if (!URL.canParse(value)) throw new Error('it is not a valid URL');
    return { kind: 'http', url: value };
  }
  const id = /^upload:\/\/([\da-f]{32})$/.exec(value)?.[1];
  if (id !== undefined) return { kind: 'upload', id };
  if (value.startsWith('software://')) {
    if (sha256 === undefined) throw new Error('it must end with #sha256=CHECKSUM');
    return { kind: 'software', id: sha256 };
  }
  if (/^data:/i.test(value)) {
    const base64 = /^data:[^,]*;base64,([\w+/=-]*)$/i.exec(value)?.[1];
    if (base64 === undefined) throw new Error('a data URI must have the form data:;base64,CONTENT');
    return { kind: 'data', base64 };
  }
  const file = value.replace(/^file:(\/\/(localhost)?)?/i, '');
  if (file.startsWith('/')) return { kind: 'file', path: file };
  const scheme = /^([a-z][a-z0-9+.-]*):\/\//i.exec(file)?.[1];
  if (scheme === undefined) throw new Error('a local file needs an absolute path');
  throw new Error(`the scheme ${scheme} is not supported; use http, https, file or an absolute path`);
}

function defaultOutput(value: string, basename: string): string {
  if (['', '.', '..'].includes(basename) || /^https?:\/\/[^/]*$/i.test(value)) {
    throw new Error('it does not end in a file name; set output_file');
  }
  return basename;
}

function outputOf(file: string): string {
  const parts = file.split('/');
  if (file.startsWith('/') || parts.includes('..')) {
    throw new Error(`output_file ${JSON.stringify(file)} must be a relative path without ".."`);
  }
  if (['', '.'].includes(parts.at(-1)!) || file.includes('\0')) {
    throw new Error(`output_file ${JSON.stringify(file)} is not the name of a file`);
  }
  return path.normalize(file);
}

/** Recognises an archive that the CLI packed. A bundle in a launch that 0.2.0 stored has no digest. */
function packedArchive(source: FetchSource, value: string, output: string): PackedArchive | null {
  if (source.kind === 'upload') return { kind: 'upload' };
  if (source.kind !== 'data' || output !== 'bundle.tar.gz') return null;
  return { kind: 'bundle', sha256: /^data:;tar-sha256=([\da-f]{64});/.exec(value)?.[1] };
}

function archiveOf(name: string): ArchiveFormat | null {
  if (/\.(tar(\.(gz|bz2|xz))?|tgz|tbz2|txz)$/.test(name)) return { kind: 'tar' };
  if (name.endsWith('.zip')) return { kind: 'zip' };
  if (/.\.gz$/.test(name)) return { kind: 'gzip', output: name.slice(0, -'.gz'.length) };
  return null;
}
