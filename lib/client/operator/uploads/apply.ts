// Applies specs whose key `upload` names a local directory.
import { createHash, randomBytes } from 'node:crypto';
import path from 'node:path';
import { TepuiError } from '../../../base/primitives/index.js';
import {
  UPLOAD_LIMITS,
  jobsService,
  orchestratorService,
  uploadsService,
} from '../../../protocol/wire/index.js';
import { decodeSpec, localUpload } from '../../../workloads/spec/compat/index.js';
import type { JobInput, ServiceInput } from '../../../workloads/spec/index.js';
import { GIT_IGNORED, checkOptions } from '../../tree/arguments.js';
import type { ApplyOptions, ApplyResult, Invoke } from '../services.js';
import { packDirectory, type PackedUpload } from './pack.js';

type Input = ServiceInput | JobInput;

/** The first half of an id is random, and the second is a hash of that half and the content. */
const HALF_ID = 16;
/** A part's commit may have to outlast an election. */
const PART_EXTRA_MS = 30_000;

/**
 * Sends each directory that the masters lack, and applies the specs with the ids of the uploads. Nothing is sent before the
 * masters have accepted a dry run.
 */
export async function applyWithUploads(
  invoke: Invoke,
  given: readonly Input[],
  { uploadFrom = '.', gitIgnored, onUpload, dryRun }: ApplyOptions,
  apply: (specs: readonly Input[], dryRun: boolean) => Promise<ApplyResult>,
): Promise<ApplyResult> {
  checkOptions('apply', { gitIgnored }, { gitIgnored: GIT_IGNORED });
  const packs = packUploads(given, uploadFrom, gitIgnored);
  // A spec keeps the id that it has, so that it does not change. The others share one upload of each content.
  const kept = new Map<Input, string>();
  const ids = new Map<string, string>();
  for (const [spec, { sha256 }] of packs) {
    const id = await storedUpload(invoke, spec);
    if (id === undefined || id !== uploadId(sha256, id.slice(0, HALF_ID))) continue;
    kept.set(spec, id);
    ids.set(sha256, id);
  }
  const missing = new Map<string, Input>();
  for (const [spec, { sha256 }] of packs) {
    if (ids.has(sha256)) continue;
    const id = uploadId(sha256, randomBytes(HALF_ID / 2).toString('hex'));
    ids.set(sha256, id);
    missing.set(id, spec);
  }
  const specs = given.map((spec) => {
    const packed = packs.get(spec);
    return packed === undefined ? spec : { ...spec, upload: kept.get(spec) ?? ids.get(packed.sha256) };
  });
  if (dryRun === true) return apply(specs, true);
  if (missing.size > 0) await apply(specs, true);
  for (const [id, spec] of missing) {
    const { archive, files, skipped, hasIgnored } = packs.get(spec)!;
    onUpload?.({ directory: spec.upload!, bytes: archive.length, files, skipped, hasIgnored });
    await send(invoke, id, archive);
  }
  return apply(specs, false);
}

/** Reads each directory once. Throws INVALID_ARGUMENT, worded as a master's refusal of the key. */
export function packUploads<T extends Input>(
  specs: readonly T[],
  from: string,
  gitIgnored: ApplyOptions['gitIgnored'],
): Map<T, PackedUpload> {
  const byDirectory = new Map<string, PackedUpload>();
  const packs = new Map<T, PackedUpload>();
  for (const spec of specs) {
    const local = localUpload(spec);
    if (local === undefined) continue;
    const directory = path.isAbsolute(local) ? local : path.join(from, local);
    try {
      byDirectory.set(directory, byDirectory.get(directory) ?? packDirectory(directory, gitIgnored));
    } catch (cause) {
      if (!(cause instanceof TepuiError)) throw cause;
      const subject = `${spec.kind ?? 'service'} ${spec.name}: upload`;
      throw new TepuiError('INVALID_ARGUMENT', `${subject}: ${cause.message}`, { cause });
    }
    packs.set(spec, byDirectory.get(directory)!);
  }
  return packs;
}

/** The id shows whether an upload has this content, but nobody can guess it from the content. */
function uploadId(sha256: string, salt: string): string {
  return salt + createHash('sha256').update(salt).update(sha256).digest('hex').slice(0, HALF_ID);
}

/** Undefined if the service or job has no upload, does not exist, is being deleted, or is hidden from the caller. */
async function storedUpload(invoke: Invoke, { kind, name }: Input): Promise<string | undefined> {
  try {
    const { state, spec_json } =
      kind === 'job'
        ? await invoke(jobsService.methods.getJob, { name })
        : (await invoke(orchestratorService.methods.getService, { name })).service!;
    return state === 'deleting' || spec_json === '' ? undefined : decodeSpec(spec_json).upload;
  } catch (error) {
    const isAbsent =
      error instanceof TepuiError && ['UNKNOWN_SERVICE', 'PERMISSION_DENIED'].includes(error.code);
    if (isAbsent) return undefined;
    throw error;
  }
}

async function send(invoke: Invoke, id: string, archive: Buffer): Promise<void> {
  const size = archive.length;
  for (let offset = 0; offset < size; offset += UPLOAD_LIMITS.partBytes) {
    const data = archive.subarray(offset, offset + UPLOAD_LIMITS.partBytes);
    await invoke(uploadsService.methods.writeUpload, { id, size, offset, data }, PART_EXTRA_MS);
  }
}
