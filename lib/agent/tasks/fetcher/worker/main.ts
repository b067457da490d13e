import fs from 'node:fs';
import os from 'node:os';
import type { unpackArchive as UnpackArchive } from '../../../../protocol/files/index.js';
import { descriptorContent } from '../../../common/descriptor-content.js';
import { messageOf } from '../item.js';
import { FIRST_CACHE_FD, type Job, type FetchPlacement, type FetchReport, type User } from '../job.js';
import { download } from './download.js';
import type { extract as Extract } from './extract.js';
import { SandboxWriter, partsOf } from './sandbox-writer.js';

/** The worker process: does one job for the agent, in the sandbox as its working directory, and exits. */

const EXECUTABLE = 0o755;
const COPY_BYTES = 4 << 20;
/** A package has hundreds of megabytes, which must not slow the short tools that a move or a launch waits for. */
const SOFTWARE_NICE = 10;

// An image that starts as root reads its files as another user. The sandbox keeps the host's users out.
process.umask(0o022);
process.on('disconnect', () => process.exit(1));
process.on('uncaughtException', fail);
process.once('message', (job: Job) => void run(job).then(finish, fail));

function fail(error: unknown): void {
  finish({ kind: 'failed', cause: messageOf(error) });
}

function finish(report: FetchReport): void {
  process.send!(report, () => process.exit(0));
}

async function run({ work, user, limits }: Job): Promise<FetchReport> {
  if (work.kind === 'sandbox' && work.placements.some(({ item }) => item.source.kind === 'software'))
    os.setPriority(Math.max(os.getPriority(), SOFTWARE_NICE));
  // Loaded first, because the task's user may be unable to read the installation.
  const unpacks = work.kind === 'sandbox' && work.placements.some(({ item }) => item.archive !== null);
  const extract = unpacks ? (await import('./extract.js')).extract : undefined;
  const hasDirectories = work.kind === 'sandbox' && work.placements.some(isDirectoryInput);
  const unpack = hasDirectories
    ? (await import('../../../../protocol/files/index.js')).unpackArchive
    : undefined;
  if (user !== null) become(user);
  if (work.kind === 'cache') {
    const { mode, chunks } = await download(work.item.source, limits);
    for await (const chunk of chunks) fs.writeFileSync(FIRST_CACHE_FD, chunk);
    return { kind: 'done', mode };
  }
  const writer = new SandboxWriter();
  const context = { writer, limits, extracted: { bytes: 0, entries: 0 } };
  for (const placement of work.placements) {
    // Awaited, so that the agent knows the URI even if this process is killed in synchronous code.
    await new Promise((sent) => process.send!({ kind: 'started', label: placement.item.label }, sent));
    if (isDirectoryInput(placement)) await placeDirectory(placement, writer, unpack!);
    else await place(placement, context, extract);
  }
  return { kind: 'done' };
}

/** Like a task's process, the worker keeps no supplementary groups. */
function become({ uid, gid, groups = [] }: User): void {
  if (process.getuid!() === uid && process.getgid!() === gid) return;
  process.setgroups!(groups);
  process.setgid!(gid);
  process.setuid!(uid);
}

function isDirectoryInput({ item: { source } }: FetchPlacement): boolean {
  return source.kind === 'input' && source.file.directory;
}

async function placeDirectory(
  { item, cached }: FetchPlacement,
  writer: SandboxWriter,
  unpack: typeof UnpackArchive,
): Promise<void> {
  const { fd } = cached!;
  writer.createDirectory(item.output, EXECUTABLE);
  await unpack(descriptorContent(fd, fs.fstatSync(fd).size), ['.', ...partsOf(item.output)].join('/'));
}

/** Each chunk is valid until the next. Every task copies its inputs, so this makes no garbage. */
async function* borrowedChunks(fd: number): AsyncGenerator<Uint8Array> {
  const content = descriptorContent(fd, fs.fstatSync(fd).size);
  for (let offset = 0; offset < content.size; offset += COPY_BYTES)
    yield await content.read(offset, COPY_BYTES);
}

async function place(
  { item, cached }: FetchPlacement,
  context: Parameters<typeof Extract>[2],
  extract: typeof Extract | undefined,
): Promise<void> {
  const { writer, limits } = context;
  // As in Mesos, a cached archive is unpacked without being copied.
  if (cached !== null && item.archive !== null) return extract!(cached.fd, item.archive, context);
  const { mode, chunks } =
    cached === null
      ? await download(item.source, limits)
      : { mode: cached.mode, chunks: borrowedChunks(cached.fd) };
  const fd = writer.createFile(item.output, mode);
  for await (const chunk of chunks) fs.writeFileSync(fd, chunk);
  if (item.executable) fs.fchmodSync(fd, EXECUTABLE);
  if (item.archive !== null) await extract!(fd, item.archive, context);
  fs.closeSync(fd);
}
