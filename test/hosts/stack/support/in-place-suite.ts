// Upgrades the files under running processes of 0.6.0, so every path that those use must work in this build too. Each
// test goes on from the one before it.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { CONTAINERS, processesOn } from '../../../../bench/idle/host-processes.js';
import { writeBusyboxLayer } from '../../../../bench/idle/workload.js';
import { untilSuccess } from '../../../../chaos/cluster/wait.js';
import { pushImage } from '../../../../chaos/host-loss/image.js';
import { createBridge } from '../../../../chaos/hosts/host.js';
import type { DaemonHost } from '../../../../chaos/hosts/server.js';
import { Site } from '../../../../chaos/hosts/site.js';
import { agentDirectory } from '../../../../lib/agent/common/names.js';
import { release } from '../../../../lib/interfaces/cli/index.js';
import { copyPackageFiles, installPackageFiles } from '../../../compat/upgrade/package-files.js';
import { ROOT } from '../../../compat/upgrade/release.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { ReleasedVolumes } from '../../copies/support/released-volumes.js';
import { TRACES } from '../../root/network/traces.js';

const LIMIT_MS = 120_000;
const GUARD_LOCK = '/run/tepui/leases/*/guard.lock';
const SERVICE = { cpus: 0.1, mem: 64, update: { stableFor: 0.1, watchFor: 0 } };
const ON_EACH_HOST = { ...SERVICE, instances: 3, constraints: ['hostname UNIQUE'] };

const directoryOf = (host: DaemonHost) => agentDirectory(path.join(host.dir, 'agent'));
const supervisorLog = (host: DaemonHost): string =>
  fs.readFileSync(directoryOf(host).supervisorOutput, 'utf8');
const supervisorOf = (host: DaemonHost): Promise<number> => ownerOf(host, directoryOf(host).supervisorLock);

async function ownerOf(host: DaemonHost, lock: string): Promise<number> {
  return (JSON.parse(await host.sh(`cat ${lock}`)) as { pid: number }).pid;
}

function pidsOf(host: DaemonHost, wanted: string): number[] {
  return [...processesOn(host).values()].filter(({ name }) => name === wanted).map(({ pid }) => pid);
}

async function standbyOf(host: DaemonHost): Promise<number> {
  return Number(await host.sh("grep -lszx 'tepui-standb[y]' /proc/[0-9]*/cmdline | cut -d/ -f3"));
}

/** Lists everything on a host that exists only for tasks: network objects, bundles, leases, cgroups and processes. */
async function tracesOn(host: DaemonHost): Promise<string[]> {
  const listed = await host.sh(`
    ${TRACES}
    find ${directoryOf(host).meta}/containers /run/tepui/leases -mindepth 1 -maxdepth 1 2>/dev/null || :
    find /sys/fs/cgroup -type d -name 'tepui-*' 2>/dev/null || :`);
  const standby = await standbyOf(host);
  // Process 1 and its `cat` are the host itself. An idle host also has one of each of Tepui's own processes.
  const processes = [...processesOn(host).values()]
    .filter(({ pid }) => pid !== 1 && pid !== standby)
    .map(({ name }) => name);
  for (const name of ['cat', 'master', 'agent', 'supervisor', 'resolver'])
    if (processes.includes(name)) processes.splice(processes.indexOf(name), 1);
  return [...listed.split('\n').filter(Boolean), ...processes];
}

describe('a cluster of 0.6.0 with containers, a volume with copies and a gang', () => {
  const directory = tempDirectory();
  const inDirectory = (name: string): string => path.join(directory.path, name);
  /** Each host mounts a directory of its own here, so the hosts are upgraded one by one. */
  const opt = inDirectory('opt');
  const site = new Site(directory.path, new AbortController().signal, { program: `${opt}/tepui/bin/tepui` });
  const volumes = new ReleasedVolumes(site);
  let container: object;
  /** The host of `ledger`, the host whose supervisor is killed, and the remaining host. */
  let primary: DaemonHost, orphaned: DaemonHost, third: DaemonHost;
  let tasks: unknown;
  let oldSupervisors: number[];
  let hasFailed = true;

  const install = (host: DaemonHost, files: 'old' | 'new'): void =>
    installPackageFiles(inDirectory(files), `${host.dir}-opt/tepui`);

  /** Restarts a host's master and agent, as the Debian package does once its files are in place. */
  async function restartDaemons(host: DaemonHost, isAgentStopped = false): Promise<void> {
    await host.stop('master', 'SIGTERM');
    if (!isAgentStopped) await host.stop('agent', 'SIGTERM');
    for (const role of ['master', 'agent'] as const) site.startDaemon(host, role);
    await site.until(`the agent of ${host.name} is of this build`, async () =>
      (await site.operator.agents()).items.some((one) => one.name === host.name && one.release === release()),
    );
    await site.untilAllHostsServe();
  }

  async function runningTasks(): Promise<unknown> {
    const instances = (await Promise.all(['web', 'ledger'].map((name) => site.instances(name)))).flat();
    const { gang } = await site.operator.jobs.getRun('gang', 1);
    return {
      instances: instances.map(({ taskIds, state, restarts }) => ({ taskIds, state, restarts })),
      ranks: gang!.ranks.map(({ taskId, state }) => ({ taskId, state })),
      containers: site.hosts.map((host) => pidsOf(host, CONTAINERS)),
    };
  }

  before(async () => {
    copyPackageFiles(path.resolve(process.env['OLD_PROGRAM']!, '../..'), inDirectory('old'));
    copyPackageFiles(ROOT, inDirectory('new'));
    installPackageFiles(inDirectory('old'), `${opt}/tepui`);
    createBridge();
    await site.boot();
    for (const host of site.hosts) {
      install(host, 'old');
      await host.sh(`mount --bind ${host.dir}-opt ${opt}`);
    }
    await site.formCluster();
    await site.tepui('install', 'registry', '--set', 'disk=1G');
    const image = await pushImage(site, 'web', writeBusyboxLayer);
    container = { ...ON_EACH_HOST, image, network: 'cluster', command: ['/bin/httpd', '-f'], stopGrace: 1 };
    const data = { path: 'data', size: 5, copies: 3, failover: 'automatic', backup: false };
    const command = `until [ -e ${inDirectory('go')} ]; do sleep 1; done
      for rank in rank1 rank2; do $TEPUI_MPI_LAUNCHER $rank hostname; done; hostname; exec sleep 1d`;
    const gang = {
      count: 3,
      cpus: 0.1,
      mem: 128,
      gang: { mpi: true },
      network: 'host',
      constraints: ['hostname UNIQUE'],
    };
    await site.apply(
      { ...container, name: 'web' },
      { ...SERVICE, name: 'ledger', command: 'exec sleep 1d', volumes: [data] },
      { ...gang, kind: 'job', name: 'gang', manual: true, command },
    );
    await site.operator.jobs.run('gang');
    await volumes.write('ledger', 'kept');
    await site.until('each rank runs', async () => {
      const ranks = (await site.operator.jobs.getRun('gang', 1)).gang?.ranks ?? [];
      return ranks.filter(({ state }) => state === 'running').length === 3;
    });
    await site.until('each container runs', () =>
      site.hosts.every((host) => pidsOf(host, CONTAINERS).length === 1),
    );
    await volumes.untilCopied();
    const { agentName } = await volumes.volume('ledger');
    primary = site.hosts.find(({ name }) => name === agentName)!;
    [orphaned, third] = site.othersThan(primary) as [DaemonHost, DaemonHost];
    tasks = await runningTasks();
    oldSupervisors = await Promise.all([primary, third].map(supervisorOf));
    hasFailed = false;
  });

  afterEach(function () {
    hasFailed ||= this.currentTest?.state === 'failed';
  });

  after(async () => {
    if (hasFailed)
      for (const host of site.hosts) console.log(await host.sh(`cat ${host.dir}/agent/meta/*.out || :`));
    await site.stop();
    if (hasFailed) console.log(`The logs are in ${directory.path}`);
    else directory.remove();
  });

  it('replaces a killed supervisor of 0.6.0 by its standby shell, while no agent runs', async () => {
    const standby = await standbyOf(orphaned);
    install(orphaned, 'new');
    await orphaned.stop('agent', 'SIGTERM');
    await orphaned.sh(`kill -KILL ${await supervisorOf(orphaned)}`);
    await site.until('the successor has adopted the tasks', () =>
      /"adopted":[1-9]\d*,"ended":0,/.test(supervisorLog(orphaned)),
    );
    await restartDaemons(orphaned, true);
    assert.equal(await supervisorOf(orphaned), standby);
  });

  it('lets an agent of 0.6.0 start a lease guard from the new files', async () => {
    const guard = await ownerOf(primary, GUARD_LOCK);
    install(primary, 'new');
    await primary.sh(`kill -KILL ${guard}`);
    await untilSuccess('another guard holds the lock', LIMIT_MS, async () =>
      assert.notEqual(await ownerOf(primary, GUARD_LOCK), guard),
    );
    await restartDaemons(primary);
  });

  it('has restarted no task once every host is upgraded, and rank 0 still reaches the other ranks', async () => {
    install(third, 'new');
    await restartDaemons(third);
    installPackageFiles(inDirectory('new'), `${opt}/tepui`);
    fs.writeFileSync(inDirectory('go'), '');
    const { jobs } = site.operator;
    await untilSuccess('rank 0 has run a command in each rank', LIMIT_MS, async () => {
      const output = await text(jobs.taskFiles((await jobs.getRun('gang', 1)).gang!.ranks[0]!).logs());
      assert.deepEqual(output.trim().split('\n').sort(), ['host1', 'host2', 'host3']);
    });
    await volumes.untilHolds('ledger', 'kept');
    assert.deepEqual(await runningTasks(), tasks);
  });

  it('starts new tasks under the supervisors of 0.6.0', async () => {
    // A supervisor starts a command with a `workingDir` through its helper program.
    await site.apply(
      { ...ON_EACH_HOST, name: 'helped', command: 'exec sleep 1d', workingDir: 'work' },
      { ...container, name: 'later' },
    );
    await site.until('each host has two containers', () =>
      site.hosts.every((host) => pidsOf(host, CONTAINERS).length === 2),
    );
    const started = (await site.instances('helped')).map(({ state, restarts }) => `${state} ${restarts}`);
    assert.deepEqual(started, ['running 0', 'running 0', 'running 0']);
    assert.deepEqual(await Promise.all([primary, third].map(supervisorOf)), oldSupervisors);
  });

  it('stops and removes the containers that 0.6.0 started', async () => {
    await site.tepui('services', 'remove', 'web');
    await site.until('each host has one container and one bundle', () =>
      site.hosts.every(
        (host) =>
          pidsOf(host, CONTAINERS).length === 1 &&
          fs.readdirSync(path.join(directoryOf(host).meta, 'containers')).length === 1,
      ),
    );
    // The agent removes a bundle if the supervisor's command fails, so only the log shows that failure.
    for (const host of site.hosts) assert.doesNotMatch(supervisorLog(host), /clean-up command failed/);
  });

  it('has a supervisor of 0.6.0 kill a writer whose lease has expired, and fails over', async () => {
    await volumes.untilCopied();
    // The agent and the guard would renew the lease, or kill the writer themselves.
    primary.signal('agent', 'SIGSTOP');
    await primary.sh(`kill -KILL ${await ownerOf(primary, GUARD_LOCK)}`);
    assert.doesNotMatch(supervisorLog(primary), /killed the users of a volume/);
    await site.until('the supervisor has killed the writer', () =>
      supervisorLog(primary).includes('killed the users of a volume'),
    );
    await volumes.untilLedgerLeaves(primary.name);
    primary.signal('agent', 'SIGCONT');
    await volumes.untilHolds('ledger', 'kept');
    assert.deepEqual(await Promise.all([primary, third].map(supervisorOf)), oldSupervisors);
  });

  it('leaves no process, cgroup, bundle, lease or network behind once all work is removed', async () => {
    await site.untilAllHostsServe();
    for (const host of site.hosts) assert.notDeepEqual(await tracesOn(host), []);
    await site.operator.jobs.stop('gang');
    await site.tepui('services', 'remove', 'helped', 'later', 'ledger', '--volumes', '--yes');
    await site.tepui('uninstall', 'registry', '--volumes', '--yes');
    await untilSuccess('the hosts are clean', LIMIT_MS, async () => {
      for (const host of site.hosts) assert.deepEqual(await tracesOn(host), []);
    });
  });
});
