// Tags: slow
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { connect, createServer } from 'node:tls';
import { DAY_MS } from '../../../lib/base/primitives/index.js';
import { KeyFile, issueToFiles, renewalProof } from '../../../lib/cluster/pki/index.js';
import { GrpcChannel, channelCredentials, type TlsMaterial } from '../../../lib/protocol/net/index.js';
import { keysService, operatorService, peerKeysService } from '../../../lib/protocol/wire/index.js';
import { eventually } from '../../support/eventually.js';
import { InitCluster, TIMEOUT_MS } from '../../support/init-cluster.js';
import { TepuiProcess, logTail, tepui, type Ending } from '../../support/tepui-process.js';

describe('a cluster of `tepui init`', function () {
  this.timeout(180_000);
  let cluster: InitCluster;
  const at = (...parts: string[]): string => path.join(cluster.dir, ...parts);

  before(async () => {
    cluster = new InitCluster();
    await cluster.init();
    cluster.start('master', 'm1');
    await cluster.join('agent', 'a1');
    cluster.start('agent', 'a1');
    await cluster.agentState('a1', 'registered');
  });
  after(() => cluster.stop());

  function assertRefused({ code, stderr }: Ending, exitCode: number, pattern: RegExp): void {
    assert.match(stderr, pattern);
    assert.equal(code, exitCode);
  }

  const joinWith = async (token: string, id: string, dir = id): Promise<Ending> =>
    cluster.cli(...(await cluster.joinArgs('agent', id, dir)), '--token', token);
  const agentId = (name: string) =>
    cluster.asAdmin(
      async (operator) => (await operator.agents()).items.find((agent) => agent.name === name)?.id,
    );

  async function callAs<T>(
    material: TlsMaterial,
    port: number,
    call: (channel: GrpcChannel) => Promise<T>,
  ): Promise<T> {
    const channel = new GrpcChannel(cluster.address('m1', port), {
      credentials: channelCredentials(material, true),
    });
    return call(channel).finally(() => channel.close());
  }

  it('keeps keys and tokens from other users, and requires a token', async () => {
    const secret = ['key.pem', 'cluster-keys.json', 'first-tokens.json'].map((name) =>
      cluster.keyFile('master', 'm1', name),
    );
    for (const file of [
      ...secret,
      cluster.keyFile('agent', 'a1', 'key.pem'),
      at('config/tepui/contexts.json'),
    ]) {
      assert.equal(statSync(file).mode & 0o777, 0o600, file);
    }
    assert.match((await cluster.cli('agents')).stdout, /a1/);
    assertRefused(
      await cluster.cli('agents', '--masters', cluster.address('m1'), '--ca', cluster.initialized.ca),
      3,
      /UNAUTHENTICATED/,
    );
  });

  it('changes nothing when `init` and `join` run again, and starts no second master', async () => {
    const first = cluster.initialized;
    const files = [
      cluster.configOf('master', 'm1'),
      cluster.keyFile('master', 'm1', 'cluster-keys.json'),
      at('config/tepui/contexts.json'),
      cluster.keyFile('agent', 'a1', 'key.pem'),
    ];
    const before = files.map((file) => readFileSync(file, 'utf8'));
    assert.deepEqual(await cluster.init(), { ...first, changed: false });
    assert.equal((await cluster.join('agent', 'a1')).changed, false);
    const again = await cluster.cli('init', '--dir', at('m1'));
    assert.deepEqual([again.code, again.stderr], [0, 'tepui: the master is running already\n']);
    assert.deepEqual(
      files.map((file) => readFileSync(file, 'utf8')),
      before,
    );
  });

  it('writes nothing when a setting is wrong', async () => {
    const init = (...more: string[]) =>
      cluster.cli('init', '--dir', at('bad'), '--no-start', '--advertise', ...more);
    assertRefused(
      await init('127.0.0.1:5060'),
      2,
      /--advertise takes a host name or an IP address without a port/,
    );
    assertRefused(await init('127.0.0.1', '--set', 'backup.dri=x'), 2, /unknown key "dri"/);
    assertRefused(
      await init('127.0.0.1', '--keys', cluster.initialized.ca),
      2,
      /not a file of `tepui keys export`/,
    );
    assert.ok(!existsSync(at('bad')));
  });

  it('lets several agents join with a token from a file, until it is revoked or expires', async () => {
    const { id, token } = await cluster.json<{ id: string; token: string }>(
      'join-tokens',
      'create',
      'agent',
      '--ttl',
      '30d',
    );
    writeFileSync(at('token'), `\uFEFF${token}\r\n`);
    for (const name of ['a2', 'a3']) assert.equal((await joinWith(`@${at('token')}`, name)).code, 0);
    await cluster.json('join-tokens', 'remove', id);
    assertRefused(await joinWith(token, 'a4'), 3, /was revoked/);
    assert.equal((await joinWith(token, 'a2')).code, 0);

    const brief = await cluster.asAdmin((operator) =>
      operator.invoke(keysService.methods.createJoinToken, { role: 'agent', ttl_ms: 1 }),
    );
    assertRefused(await joinWith(brief.token, 'a4'), 3, /expired/);
    assert.ok(!existsSync(cluster.configOf('agent', 'a4')));
  });

  it("sends no token to a server of another CA, and gives an agent's token no master's keys", async () => {
    const { token } = cluster.initialized.join.agent;
    assertRefused(
      await joinWith(token.slice(0, -64) + '0'.repeat(64), 'a4'),
      2,
      /does not have the CA sha256:0+/,
    );
    const asMaster = { token: token.replace('_agent_', '_master_'), name: 'm9' };
    await cluster.asAdmin((operator) =>
      assert.rejects(operator.invoke(keysService.methods.join, asMaster), { code: 'TOKEN_REFUSED' }),
    );
  });

  it('gives a master that was not started within the hour a new invitation', async () => {
    await cluster.join('master', 'm2');
    const file = cluster.configOf('master', 'm2');
    const before = readFileSync(file, 'utf8');
    assert.equal((await cluster.join('master', 'm2')).changed, false);
    utimesSync(file, 0, 0);
    assert.equal((await cluster.join('master', 'm2')).changed, true);
    assert.notEqual(readFileSync(file, 'utf8'), before);
  });

  describe("an agent's certificate", () => {
    it("does not open the peer port, where a master's does", async () => {
      const exchange = (channel: GrpcChannel) =>
        channel.call(
          peerKeysService.methods.exchange,
          { cluster_id: '', member_id: 'm1', keys: '' },
          { deadlineMs: 30_000 },
        );
      await assert.rejects(callAs(cluster.material('master', 'm1'), 5070, exchange), {
        code: 'FOREIGN_MEMBER',
      });
      await assert.rejects(callAs(cluster.material('agent', 'a1'), 5070, exchange), {
        code: /UNREACHABLE|OUTCOME_UNKNOWN/,
      });
    });

    it('does not pass for a server at its address, and so for no master', async () => {
      const agent = cluster.material('agent', 'a1');
      const server = createServer(agent).listen(0, '127.0.0.1');
      await once(server, 'listening');
      const client = connect({
        host: '127.0.0.1',
        port: (server.address() as AddressInfo).port,
        ca: agent.ca,
      });
      await assert
        .rejects(once(client, 'secureConnect'), { code: 'ERR_TLS_CERT_ALTNAME_INVALID' })
        .finally(() => void server.close());
    });

    it('is not issued for the name of another agent, by token or by renewal', async () => {
      assertRefused(
        await joinWith(cluster.initialized.join.agent.token, 'a1', 'other'),
        3,
        /another agent has joined as a1/,
      );
      await cluster.join('agent', 'a2');
      const stolen = renewalProof(cluster.material('agent', 'a1').cert, cluster.material('agent', 'a2').key);
      await cluster.asAdmin((operator) =>
        assert.rejects(operator.invoke(keysService.methods.renewAgent, stolen), { code: 'UNAUTHENTICATED' }),
      );
    });

    it('does not register under the name or the id of another agent', async () => {
      await cluster.join('agent', 'a2');
      await cluster.end('a1', 'SIGINT');
      const refusedWith = async (pattern: RegExp, ...flags: string[]): Promise<void> => {
        const agent = new TepuiProcess(['agent', '--config', cluster.configOf('agent', 'a2'), ...flags]);
        try {
          await eventually(() => agent.hasEnded || pattern.test(agent.stderr), TIMEOUT_MS);
          assert.match(agent.stderr, pattern);
        } finally {
          await agent.end('SIGINT');
        }
      };
      await refusedWith(
        /the certificate is for agent a2: its `id` must be a2/,
        '--id',
        'a1',
        '--data-dir',
        at('a1/agent'),
      );
      await refusedWith(
        /the certificate is for agent a2, but the agent id \w+ belongs to an agent with another name/,
        '--data-dir',
        at('a1/agent'),
      );
      cluster.start('agent', 'a1');
      await cluster.agentState('a1', 'registered');
    });

    it('learns that it was removed while it was away, and stays out until it joins with a token', async () => {
      const registeredId = async (): Promise<string | undefined> => {
        const { items } = await cluster.asAdmin((operator) => operator.agents());
        return items.find(({ name, state }) => name === 'a1' && state === 'registered')?.id;
      };
      const before = (await registeredId())!;
      // The master knows the id before the agent has stored it.
      await eventually(() => readFileSync(at('a1/agent/meta/agent.log')).includes(before), TIMEOUT_MS);
      await cluster.end('a1', 'SIGKILL');
      await cluster.asAdmin((operator) => operator.removeAgent(before));
      const removed = cluster.start('agent', 'a1');
      await cluster.waitFor('a1 stays out', () => Promise.resolve(removed.stderr.includes('stays out')));
      assert.equal(await registeredId(), undefined);
      await cluster.end('a1');
      await cluster.join('agent', 'a1');
      cluster.start('agent', 'a1');
      await eventually(async () => ((await registeredId()) ?? before) !== before, TIMEOUT_MS);
    });

    const removals: Record<string, (id: string) => Promise<unknown>> = {
      'agents remove': (id) => cluster.json('agents', 'remove', id, '--yes'),
      'agents drain --mark-gone': async (id) => {
        const { code, stderr } = await cluster.cli('agents', 'drain', id, '--mark-gone');
        assert.equal(code, 0, stderr);
      },
      MARK_AGENT_GONE: (value) =>
        cluster.asAdmin((operator) =>
          operator.call({ type: 'MARK_AGENT_GONE', mark_agent_gone: { agent_id: { value } } }),
        ),
    };
    for (const [way, remove] of Object.entries(removals))
      it(`opens nothing after ${way}`, async () => {
        const name = `gone-${way.length}`;
        await cluster.join('agent', name);
        const agent = cluster.start('agent', name);
        await cluster.agentState(name, 'registered');
        const old = cluster.material('agent', name);
        const status = () =>
          callAs(old, 5060, (channel) =>
            channel.call(operatorService.methods.status, { member: '' }, { deadlineMs: TIMEOUT_MS }),
          );
        await status();
        await remove((await agentId(name))!);
        await cluster.waitFor('it stays out', () => Promise.resolve(agent.stderr.includes('stays out')));
        await assert.rejects(status(), /was revoked/);
        await cluster.asAdmin((operator) =>
          assert.rejects(
            operator.invoke(keysService.methods.renewAgent, renewalProof(old.cert, old.key)),
            /was revoked/,
          ),
        );
        await cluster.end(name);
        rmSync(at(name, 'agent/meta/removed'));
        const again = cluster.start('agent', name);
        await cluster.waitFor('it is refused', () => Promise.resolve(again.stderr.includes('was revoked')));
        assert.equal(await agentId(name), undefined);
        await cluster.end(name);
      });

    it('stops working at once when it is revoked; a token lets the same agent back in with a new key', async () => {
      const [id, old] = [await agentId('a1'), cluster.material('agent', 'a1')];
      await cluster.json('certificates', 'remove', 'a1');
      await eventually(
        () => logTail(at('a1/agent'), 100).includes('the certificate of agent a1 was revoked'),
        TIMEOUT_MS,
      );
      assert.equal((await cluster.join('agent', 'a1')).changed, true);
      await cluster.agentState('a1', 'registered');
      assert.equal(await agentId('a1'), id);
      await cluster.asAdmin((operator) =>
        assert.rejects(
          operator.invoke(keysService.methods.renewAgent, renewalProof(old.cert, old.key)),
          /was revoked/,
        ),
      );
    });
  });

  describe('a host that was down past the expiry of its certificate', () => {
    async function expire(kind: 'master' | 'agent', name: string, days: number): Promise<void> {
      const file = (base: string): string => cluster.keyFile(kind, name, base);
      const files = { cert: file('cert.pem'), key: file('key.pem'), ca: file('ca.pem') };
      await issueToFiles(new KeyFile(at('m1/master-keys')).read(), {
        kind,
        name,
        files,
        hosts: [],
        nowMs: Date.now() - (days + 1) * DAY_MS,
        lifetimeMs: DAY_MS,
      });
    }

    it('comes back by itself: a master after a year, an agent after 29 days', async () => {
      await cluster.join('agent', 'a5');
      await cluster.end('m1');
      await Promise.all([expire('master', 'm1', 365), expire('agent', 'a5', 29)]);
      cluster.start('master', 'm1');
      cluster.start('agent', 'a5');
      await cluster.agentState('a5', 'registered');
    });

    it('is told to join again if it is an agent and 31 days have passed, and then can', async () => {
      await cluster.join('agent', 'a6');
      await expire('agent', 'a6', 31);
      const agent = cluster.start('agent', 'a6');
      await eventually(() => /more than 30 days ago: run `tepui join agent`/.test(agent.stderr), TIMEOUT_MS);
      assert.equal(await agentId('a6'), undefined);
      assert.equal((await cluster.join('agent', 'a6')).changed, true);
      await cluster.agentState('a6', 'registered');
    });
  });

  it('issues client certificates that stand for a principal', async () => {
    const { cert, key } = await cluster.json<{ cert: string; key: string }>(
      'certificates',
      'issue',
      'alice',
      '--out',
      at('alice'),
    );
    assertRefused(await cluster.cli('keys', '--cert', cert, '--key', key), 3, /alice.*PERMISSION_DENIED/);
  });

  it('is found through a context that pins its CA, whose token goes to no other address', async () => {
    const env = { HOME: at('laptop'), XDG_CONFIG_HOME: '', XDG_STATE_HOME: '' };
    const cli = (...args: string[]) => tepui(args, { env, cwd: cluster.dir });
    const { token, fingerprint } = cluster.initialized;
    const add = [
      'context',
      'add',
      'prod',
      '--masters',
      cluster.address('m1'),
      '--token',
      token,
      '--ca-fingerprint',
    ];
    assertRefused(await cli(...add, `sha256:${'0'.repeat(64)}`), 2, /does not have the CA/);
    assert.equal((await cli(...add, fingerprint)).code, 0);
    assert.match((await cli('agents')).stdout, /a1/);
    assert.doesNotMatch((await cli('context', '--json')).stdout, /tepui_/);
    const alias = cluster.address('m1').replace('127.0.0.1', 'localhost');
    assertRefused(
      await cli('agents', '--masters', alias, '--ca', cluster.initialized.ca),
      3,
      /UNAUTHENTICATED/,
    );
    rmSync(at('laptop'), { recursive: true });
  });
});
