// The limits of uploads, and the URIs by which a task refers to an upload: `upload://` for one in the replicated state
// (uploads.proto), and `directory://` for one in the store of files (files.proto).
import { MAX_UPLOAD_BYTES } from '../../../base/primitives/index.js';
import type * as api from '../generated/tepui.js';
import type * as mesos from './index.js';

export const UPLOAD_LIMITS = {
  bytes: MAX_UPLOAD_BYTES as number,
  partBytes: 262_144,
  leaseMs: 300_000,
} as const;
export const UPLOAD_ID: RegExp = /^[\da-f]{32}$/;
/** The directory in the sandbox that holds an upload's files. The task's command starts in this directory. */
export const UPLOAD_DIRECTORY = 'upload';

const SCHEME = 'upload://';
const STORED_URI = /^directory:\/\/([\da-f]{64})\/(\d{1,15})$/;

type Uri = NonNullable<mesos.CommandInfo['uris']>[number];

export function uploadUri(id: string): Uri {
  return { value: SCHEME + id, output_file: `${UPLOAD_DIRECTORY}.tar.gz`, extract: true };
}

/** It must be the command's first URI. */
export function storedUploadUri({ sha256, size }: Pick<api.FileReference, 'sha256' | 'size'>): Uri {
  return { value: `directory://${sha256}/${size}` };
}

/** Returns the directory of the store of files that the command names. It does not say whether the task may read it. */
export function findStoredUpload(command: mesos.CommandInfo | undefined): api.FileReference | null {
  const match = STORED_URI.exec(command?.uris?.[0]?.value ?? '');
  return match && { sha256: match[1]!, size: Number(match[2]), directory: true, executable: false };
}

/**
 * Returns whether the command fetches files that a user uploaded. A spec's bundle does not count, even if it is
 * transferred as an upload.
 */
export function hasUpload(command: mesos.CommandInfo | undefined): boolean {
  return (
    findStoredUpload(command) !== null ||
    command?.uris?.some(
      ({ value, output_file: file }) => value.startsWith(SCHEME) && file !== 'bundle.tar.gz',
    ) === true
  );
}
