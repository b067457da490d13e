import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { processesOn } from '../../../../bench/idle/host-processes.js';
import { IdleTepui } from '../../../../bench/idle/tepui.js';
import { createBridge } from '../../../../chaos/hosts/host.js';
import type { DaemonHost } from '../../../../chaos/hosts/server.js';
import { Site } from '../../../../chaos/hosts/site.js';
import { CHECK_COMMAND } from '../../../../bench/idle/workload.js';
import { eventually } from '../../../support/eventually.js';
import { tempDirectory } from '../../../support/temp-directory.js';

const CONTAINERS = 30;
/**
 * The rounds of checks to observe. They are 10 s apart, so this covers four rounds of the doctor, and whatever runs
 * once a minute.
 */
const CHECK_ROUNDS = 8;
const HOST_CHECK = '/bin/echo';

/** Records each program that any process of the host or its containers executes, even one that then executes another. */
function traceExecutions(host: DaemonHost): void {
  const pids = [...processesOn(host).keys()].join();
  const calls = ['-e', 'trace=execve,execveat', '-e', 'signal=none'];
  host.start('strace', ['strace', '-f', '-qq', '-s', '200', ...calls, '-o', `${host.dir}.trace`, '-p', pids]);
}

function executionsOn({ dir }: DaemonHost): { program: string; args: string }[] {
  const text = existsSync(`${dir}.trace`) ? readFileSync(`${dir}.trace`, 'utf8') : '';
  const calls = text.matchAll(/ execve(?:at)?\([^"\n]*"([^"]*)", \[(.*)\]/g);
  return [...calls].map(([, program, args]) => ({ program: program!, args: args! }));
}

describe('a settled cluster with command checks, load balancers, a copy, backups and a receiver', () => {
  const directory = tempDirectory();
  const site = new Site(directory.path, new AbortController().signal);
  const cluster = new IdleTepui('Tepui', site);
  const executions = () => site.hosts.flatMap(executionsOn);
  const nodeStarts = (): string[] =>
    executions()
      .filter(({ program }) => path.basename(program) === path.basename(process.execPath))
      .map(({ args }) => args);

  before(async () => {
    createBridge();
    await cluster.start(CONTAINERS);
    const health = { command: HOST_CHECK, interval: '10s' };
    await site.apply({ name: 'plain', command: 'sleep 9999', instances: 'per-agent', health });
    site.hosts.forEach(traceExecutions);
  });

  after(async () => {
    await cluster.stop();
    directory.remove();
  });

  it('starts no Node process', async () => {
    const healthy = new Set(await cluster.healthyContainers());
    const hostChecks = (host: DaemonHost) =>
      executionsOn(host).filter(({ program }) => program === HOST_CHECK);
    const containerChecks = () =>
      executions().filter(({ args }) => args === `"/bin/sh", "-c", "${CHECK_COMMAND}"`);
    const haveChecksRun = (): boolean =>
      site.hosts.every((host) => hostChecks(host).length >= CHECK_ROUNDS) &&
      containerChecks().length >= CONTAINERS * CHECK_ROUNDS;
    await eventually(() => nodeStarts().length > 0 || haveChecksRun(), 300_000, 'the checks have run', 2000);
    assert.deepEqual([...new Set(nodeStarts())], []);
    assert.equal(healthy.size, CONTAINERS);
    assert.deepEqual(new Set(await cluster.healthyContainers()), healthy);
  });

  it('looks at its network, disks and copies without tools', async () => {
    const tools = /\/(ip|bridge|nft|iptables|ss|conntrack|du|sync|btrfs|losetup|findmnt)$/;
    // Three checks span 20 s, which is more than any period of the agent or the doctor.
    const hasRested = (host: DaemonHost): boolean => {
      const programs = executionsOn(host).map(({ program }) => program);
      const since = programs.slice(programs.findLastIndex((program) => tools.test(program)) + 1);
      return since.filter((program) => program === HOST_CHECK).length >= 3;
    };
    await eventually(() => site.hosts.every(hasRested), 300_000, 'no tool runs between three checks', 2000);
  });

  it('is traced well enough to show a Node process that a task starts', async () => {
    await site.tepui('exec', 'plain', '--', process.execPath, '--version');
    await site.until('the trace has it', () => nodeStarts().includes(`"${process.execPath}", "--version"`));
  });
});
