// A worker process that copies small inputs into sandboxes, for one task after another. It exits after a failure.
import fs from 'node:fs';
import { unpackArchive } from '../../../../protocol/files/index.js';
import type { CopyJob, FetchReport, User } from '../job.js';
import { borrowedChunks, isDirectoryInput, placeDirectory, placeFile } from './inputs.js';
import { becomeWorker, fail, reportStart } from './reports.js';
import { SandboxWriter } from './sandbox-writer.js';

const DONE: FetchReport = { kind: 'done' };
const own = { uid: process.getuid!(), gid: process.getgid!(), groups: process.getgroups!() };

becomeWorker();
process.on('message', (job: CopyJob) => void copy(job).then(() => process.send!(DONE), fail));

async function copy({ sandbox, inputs, user }: CopyJob): Promise<void> {
  // Open the files and enter the sandbox first: the task's user cannot open the cache, and may not reach the sandbox.
  const fds = inputs.map(({ path }) => fs.openSync(path, 'r'));
  process.chdir(sandbox);
  const isOtherUser = user !== null && (user.uid !== own.uid || user.gid !== own.gid);
  if (isOtherUser) actAs(user);
  const writer = new SandboxWriter();
  for (const [i, { item, mode }] of inputs.entries()) {
    await reportStart(item);
    if (isDirectoryInput(item)) await placeDirectory(item, fds[i]!, writer, unpackArchive);
    else fs.closeSync(await placeFile(item, mode, borrowedChunks(fds[i]!), writer));
  }
  if (isOtherUser) actAs(own);
  for (const fd of fds) fs.closeSync(fd);
  process.chdir('/');
}

/** Changes only the effective user and groups, so that they can be changed back, and the user cannot signal this process. */
function actAs({ uid, gid, groups = [] }: User): void {
  process.seteuid!(own.uid);
  process.setgroups!(groups);
  process.setegid!(gid);
  process.seteuid!(uid);
}
