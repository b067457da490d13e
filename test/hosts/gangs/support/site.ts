import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { NetworkSite } from '../../../support/network-site.js';
import { eventually } from '../../../support/eventually.js';
import { tepui } from '../../../support/tepui-process.js';

export const EXAMPLES: string = fileURLToPath(new URL('../../../../../examples/gangs', import.meta.url));

/** Long timeouts for the masters, because the tested programs keep the masters' cores busy. */
const PATIENT_MASTERS = [
  'timing.heartbeatMs=1000',
  'timing.electionMs=10000',
  'zookeeper.minSessionTimeoutMs=40000',
];

export function until<T>(what: string, condition: () => Promise<T | false | undefined>): Promise<T> {
  return eventually(condition, 600_000, what, 500);
}

/** Two agents and three masters, each on a host of its own. The hosts share a file system. */
export class GangSite extends NetworkSite {
  /** Creates a site that starts before the tests of the calling suite. Its logs are kept if a test fails. */
  static forSuite(): GangSite {
    const site = new GangSite();
    let hasFailed = false;
    before(async () => {
      site.resolveAsOnDebian();
      await site.setUp({ masters: 3, agents: 2, diskMb: 4000, master: PATIENT_MASTERS });
      await site.addContext(site.control);
    });
    afterEach(function () {
      hasFailed ||= this.currentTest?.state === 'failed';
    });
    after(() => site.close(hasFailed));
    return site;
  }

  /** Runs a command of the operator with a file as its standard input. It must succeed. */
  async tepuiWithInput(file: string, line: string): Promise<string> {
    const env = { HOME: this.control.dir, XDG_CONFIG_HOME: '', XDG_STATE_HOME: '', TEPUI_TIMEOUT: '60' };
    const { code, stdout, stderr } = await tepui(line.split(' '), { env, before: `exec <'${file}'` });
    assert.equal(code, 0, `tepui ${line}\n${stdout}${stderr}`);
    return stdout;
  }

  /** Kills all processes of a task with SIGKILL. */
  async killTask(taskId: string): Promise<void> {
    const find = `grep -lszx TEPUI_TASK_ID=${taskId} /proc/[0-9]*/environ | cut -d/ -f3`;
    const kill = `pids=$(${find}); kill -KILL $pids 2>/dev/null || true; echo $pids`;
    const killed = await Promise.all(this.agentHosts.map((host) => host.sh(kill)));
    assert.notEqual(killed.join(''), '', `${taskId} has no process`);
  }

  /** Kills the leading master with SIGKILL, and resolves once another master leads. */
  async killLeader(): Promise<void> {
    const leader = async () => (await this.operator.statusOnceLed()).leader;
    const before = await leader();
    await this.masterHosts.find(({ name }) => name === before)!.stop('master', 'SIGKILL');
    await until(
      'another master leads',
      async () => ![before, null].includes(await leader().catch(() => null)),
    );
  }

  /**
   * Counts each agent host's attempts to reach an outside address. Only the site's own addresses have a route, so this
   * is the number of packets and `connect` calls without one.
   */
  attemptsToLeave(): Promise<number[]> {
    const count = "nstat -asz IpOutNoRoutes Ip6OutNoRoutes | awk '{ sum += $2 } END { print sum }'";
    return Promise.all(this.agentHosts.map(async (host) => Number(await host.sh(count))));
  }

  /**
   * Makes each host's name resolve to 127.0.1.1, as on Debian, which misleads programs that advertise it. DNS is turned
   * off.
   */
  private resolveAsOnDebian(): void {
    const files = {
      hosts: `127.0.0.1 localhost\n127.0.1.1 ${this.hosts.map(({ name }) => name).join(' ')}\n`,
      'nsswitch.conf': 'passwd: files\ngroup: files\nhosts: files\n',
    };
    assert.equal(process.env['IN_BOX'], '1', 'this test needs namespaces of its own: npm test -- gangs');
    for (const [name, text] of Object.entries(files)) {
      writeFileSync(path.join(this.dir, name), text);
      execFileSync('mount', ['--bind', path.join(this.dir, name), `/etc/${name}`]);
    }
  }
}
