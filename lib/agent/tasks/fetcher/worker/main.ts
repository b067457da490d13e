import fs from 'node:fs';
import os from 'node:os';
import { FIRST_CACHE_FD, type Job, type FetchPlacement, type FetchReport, type User } from '../job.js';
import { download } from './download.js';
import type { extract as Extract } from './extract.js';
import { borrowedChunks, isDirectoryInput, placeDirectory, placeFile } from './inputs.js';
import { becomeWorker, fail, finish, reportStart } from './reports.js';
import { SandboxWriter } from './sandbox-writer.js';

/** The fetcher's worker process. It does one job, a download to the cache or the filling of a sandbox, and exits. */

/** The nice value for unpacking a package's software. Its hundreds of MB must not slow the tools that a launch waits for. */
const SOFTWARE_NICE = 10;

becomeWorker();
process.once('message', (job: Job) => void run(job).then(finish, fail));

async function run({ work, user, limits }: Job): Promise<FetchReport> {
  if (work.kind === 'sandbox' && work.placements.some(({ item }) => item.source.kind === 'software'))
    os.setPriority(Math.max(os.getPriority(), SOFTWARE_NICE));
  // Load these modules before switching users, because the task's user may be unable to read the installation.
  const unpacks = work.kind === 'sandbox' && work.placements.some(({ item }) => item.archive !== null);
  const extract = unpacks ? (await import('./extract.js')).extract : undefined;
  const hasDirectories =
    work.kind === 'sandbox' && work.placements.some(({ item }) => isDirectoryInput(item));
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
    const { item, cached } = placement;
    await reportStart(item);
    if (isDirectoryInput(item)) await placeDirectory(item, cached!.fd, writer, unpack!);
    else await place(placement, context, extract);
  }
  return { kind: 'done' };
}

/** Switches to the task's user and groups, and drops the agent's supplementary groups. */
function become({ uid, gid, groups = [] }: User): void {
  if (process.getuid!() === uid && process.getgid!() === gid) return;
  process.setgroups!(groups);
  process.setgid!(gid);
  process.setuid!(uid);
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
  const fd = await placeFile(item, mode, chunks, writer);
  if (item.archive !== null) await extract!(fd, item.archive, context);
  fs.closeSync(fd);
}
