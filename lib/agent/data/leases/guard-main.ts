// This program renews and enforces the host's volume leases, even while the agent is down. Arguments: DATA_DIR RELEASE.
import fs from 'node:fs';
import path from 'node:path';
import { SYSTEM } from '../../../base/tools/system/index.js';
import { RENEW_MS } from '../../../workloads/leases/index.js';
import { raiseCpuPriority } from '../../../base/tools/index.js';
import { raisePriority } from '../backups/pause/priority.js';
import { COPIES } from '../copies/store/layout.js';
import { CopyConnection } from '../copies/stream/connection.js';
import { LOOK_MS, DetachedProcessLifetime } from '../../network/dns/resolver/lifetime.js';
import { lineLogger } from '../../tasks/supervisor/line-logger.js';
import { lifelineFd, watchLifeline } from '../../common/lifeline.js';
import { acquireLock, lockOwner } from '../../common/lock.js';
import { agentDirectory } from '../../common/names.js';
import { thisPlatform } from '../../common/platform/index.js';
import { protectFromOomKiller } from '../../common/platform/oom-score.js';
import { LeaseEnforcer } from '../../tasks/supervisor/lease-enforcer.js';
import { LeaseFiles } from '../../tasks/supervisor/lease-files.js';
import { LeaseGuard } from './guard.js';

const directory = agentDirectory(process.argv[2]!);
const platform = thisPlatform();
const files = new LeaseFiles(directory.root, platform.bootId);
acquireLock(files.guardLock, platform);
protectFromOomKiller();
raisePriority();
raiseCpuPriority(process.pid);

const pem = fs.readFileSync(path.join(directory.root, COPIES, 'identity.pem'), 'utf8');
const identity = { credentials: () => Promise.resolve({ cert: pem, key: pem }) };
const guard = new LeaseGuard(
  files,
  process.argv[3]!,
  (peer) => new CopyConnection(peer, { identity, clock: SYSTEM.clock }),
);

function renew(): void {
  const leases = files.readHeld();
  if (leases.length === 0 || lockOwner(files.guardLock, platform)?.pid !== process.pid) process.exit(0);
  guard.renewAll(leases);
}

renew();
setInterval(renew, RENEW_MS);
new LeaseEnforcer(files, platform, lineLogger()).watch();

const lifetime = new DetachedProcessLifetime(directory, platform);
const hasAgent = (): boolean => lockOwner(directory.agentLock, platform) !== undefined;
setInterval(() => lifetime.review(hasAgent()) === 'exit' && process.exit(0), LOOK_MS);
process.on('SIGHUP', () => {});
const lifeline = lifelineFd(process.env);
if (lifeline !== undefined) watchLifeline(lifeline, () => process.exit(0));
