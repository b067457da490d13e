// Tags: slow
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import path from 'node:path';
import { leaseOffset, type PortLease } from '../../../chaos/cluster/ports.js';
import { InitCluster } from '../../support/init-cluster.js';

const ROLES = ['master', 'agent'] as const;

/** The processes old-master and old-agent share the directory `old`, and likewise for `new`. */
class Hosts extends InitCluster {
  override configOf(role: (typeof ROLES)[number], id: string): string {
    return super.configOf(role, id.split('-')[0]!);
  }
}

describe('a host whose name goes to a replacement', function () {
  this.timeout(600_000);
  let cluster: Hosts;
  let ports: PortLease;
  let oldAgent: string;

  async function output(exitCode: number, ...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await cluster.cli(...args);
    assert.equal(code, exitCode, stdout + stderr);
    return stdout + stderr;
  }

  const on = (host: string): string[] => ['--dir', path.join(cluster.dir, host)];
  const agents = async () => (await cluster.asAdmin((operator) => operator.agents())).items;

  async function join(host: string, ...masterFlags: string[]): Promise<void> {
    for (const role of ROLES) {
      await cluster.join(role, 'h3', ...on(host), ...(role === 'master' ? masterFlags : []));
      cluster.start(role, `${host}-${role}`);
    }
    await cluster.voters(3);
    await cluster.agentState('h3', 'registered');
  }

  before(async () => {
    cluster = new Hosts();
    ports = await leaseOffset(1);
    await cluster.init();
    cluster.start('master', 'm1');
    await cluster.join('master', 'm2');
    cluster.start('master', 'm2');
    await join('old');
    oldAgent = (await agents())[0]!.id;
  });
  after(async () => {
    await cluster.stop();
    ports.release();
  });

  it('is not offered for revocation while its agent is connected', async () => {
    await assert.rejects(cluster.join('agent', 'h3', ...on('new')), /is connected: choose another --id"/);
  });

  it('has its agent named in each step of the replacement', async () => {
    for (const role of ROLES) await cluster.end(`old-${role}`);
    await cluster.waitFor('its agent is away', async () => (await agents())[0]!.state !== 'registered');
    await assert.rejects(cluster.join('agent', 'h3', ...on('new')), /agents remove h3.*certificates remove/);
    assert.match(
      await output(0, 'members', 'replace', 'h3'),
      new RegExp(`agents remove ${oldAgent}\n[^]*tepui join host .* --id h3`),
    );
    assert.match(await output(0, 'certificates', 'remove', 'h3'), /join again, run `tepui agents remove/);
  });

  it('refuses to upgrade, and keeps no other host waiting', async () => {
    await output(0, 'certificates', 'remove', 'h3');
    await join('new', '--port-offset', String(ports.start));
    assert.match(
      await output(1, 'upgrade-host', '--run', 'true', '--wait', '1s', ...on('old')),
      /no longer has this host's master h3 and agent h3/,
    );
    assert.match(await output(1, 'upgrade-host', '--run', 'false', ...on('new')), /Nothing was restarted/);
  });

  it('leaves without harm to the replacement', async () => {
    await output(0, 'leave', ...on('old'));
    assert.ok(!existsSync(cluster.configOf('master', 'old')));
    assert.deepEqual(
      (await agents()).map(({ id, state, mode }) => [id === oldAgent, state, mode]),
      [[false, 'registered', 'active']],
    );
    await cluster.voters(3);
    assert.equal((await cluster.join('agent', 'h3', ...on('new'))).changed, false);
  });
});
