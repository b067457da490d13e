import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import path from 'node:path';
import type { Role } from '../../../../chaos/hosts/site.js';
import type { AgentSummary } from '../../../../lib/client/index.js';
import { NetworkSite, startTepui, until } from '../../../support/network-site.js';
import { DaemonHost } from '../../../../chaos/hosts/server.js';

export const AGENT_DISK_MIB = 256;

/** Three hosts with a master and an agent each, and a spare host. The host `control` runs the load balancer. */
export class OutageSite extends NetworkSite {
  readonly spare: DaemonHost = new DaemonHost('host4', 4, this.dir);
  readonly balancer: string = `${this.control.address}:8080`;
  private readonly disks: string[] = [];

  override async setUp(): Promise<void> {
    assert.equal(process.env['IN_BOX'], '1', 'this test needs namespaces of its own: npm test -- outages');
    for (const host of [...this.hosts, this.spare]) this.mountAgentDisk(this.agentDir(host));
    await super.setUp({ masters: 3, colocated: true, master: ['timing.agentTimeoutMs=45000'] });
    const { addresses, token } = this.access;
    const { fingerprint } = this.initialized;
    await this.cli(
      `context add site --masters ${addresses.join()} --ca-fingerprint ${fingerprint} --token ${token}`,
    );
  }

  override join(host: DaemonHost, role: Role, command?: string): Promise<void> {
    const dns = ['--set', `listen.dns=${host.address}:53`, '--set', 'dns.forwarders=[]'];
    return super.join(host, role, command, role === 'agent' ? dns : []);
  }

  startBalancer(): void {
    startTepui(this.control, 'lb', ['lb', '--listen', this.balancer]);
  }

  /** Returns the agent's data directory, which is a small file system of its own. */
  agentDir(host: DaemonHost): string {
    return path.join(host.dir, 'agent');
  }

  hostAt(address: string): DaemonHost {
    const found = [...this.hosts, this.spare].find((host) => host.address === address.split(':')[0]);
    assert.ok(found, `no host has the address ${address}`);
    return found;
  }

  leader(): Promise<DaemonHost> {
    return until('there is a leader', async () => {
      const { members, leader } = await this.operator.status(5000);
      return leader !== null && this.hostAt(members.find(({ id }) => id === leader)!.peer!);
    });
  }

  async agentOn(host: DaemonHost): Promise<AgentSummary> {
    const found = (await this.operator.agents()).items.find(({ name }) => name === host.name);
    assert.ok(found, `${host.name} has no agent`);
    return found;
  }

  override async untilAllHostsServe(): Promise<void> {
    await until('each host has a voter, and an agent that takes tasks', async () => {
      const { members } = await this.operator.status(5000);
      const voters = members.filter(({ voter, role }) => voter && ['leader', 'follower'].includes(role));
      assert.deepEqual(
        voters.map(({ peer }) => this.hostAt(peer!).name).sort(),
        this.masterHosts.map(({ name }) => name).sort(),
      );
      for (const host of this.masterHosts) {
        const { state, mode } = await this.agentOn(host);
        assert.deepEqual([host.name, state, mode], [host.name, 'registered', 'active']);
      }
      return true;
    });
  }

  /** Stops the site. With `keepLogs`, its directory stays, with a copy of each agent's log. */
  override async close(keepLogs: boolean): Promise<void> {
    await this.stop();
    for (const disk of this.disks) {
      if (keepLogs)
        execFileSync('sh', ['-c', '[ ! -e "$0/log.jsonl" ] || cp "$0/log.jsonl" "$0.jsonl"', disk]);
      execFileSync('umount', ['--lazy', disk]);
    }
    await super.close(keepLogs);
  }

  protected override get allHosts(): DaemonHost[] {
    return [...new Set([...super.allHosts, this.spare])];
  }

  private mountAgentDisk(dir: string): void {
    mkdirSync(dir, { recursive: true });
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${AGENT_DISK_MIB}m,mode=755`, 'tmpfs', dir]);
    this.disks.push(dir);
  }
}
