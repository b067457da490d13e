// Tags: slow
import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import net from 'node:net';
import { userInfo } from 'node:os';
import { text } from 'node:stream/consumers';
import { processIo } from '../../../lib/interfaces/cli/io.js';
import { main } from '../../../lib/interfaces/cli/program/index.js';
import { Operator, type ServiceInput } from '../../../lib/client/index.js';
import { GuardedCluster, TIMEOUT_MS } from '../protection/cluster.js';
import { eventually } from '../../support/eventually.js';
import { TepuiProcess, type Ending } from '../../support/tepui-process.js';

const SMALL = { cpus: 0.01, mem: 16, update: { stableFor: 0.1 }, stopGrace: 0.1 };
/** Echoes, and adds a dot after the client's half-close. */
const ECHO = `require('net').createServer({ allowHalfOpen: true }, (socket) => {
  socket.on('error', () => {}).on('end', () => socket.end('.')).pipe(socket, { end: false });
}).listen({ port: process.env.PORT_ECHO, host: '127.0.0.1' })`;

describe('logs, exec and port-forward by service', function () {
  this.timeout(300_000);
  let cluster: GuardedCluster;
  let admin: Operator;
  const io = processIo();
  const running: TepuiProcess[] = [];
  const cli = (...args: string[]): Promise<Ending> => cliAs(cluster.adminToken, ...args);
  const start = (...args: string[]): TepuiProcess =>
    running[running.push(new TepuiProcess(args, { env: { ...cluster.env, TEPUI_TIMEOUT: '60' } })) - 1]!;
  const ready = (name: string, count: number, except = ''): Promise<string[]> =>
    eventually(async () => {
      const ids = (await admin.services.get(name)).instances.flatMap((one) =>
        one.ready ? one.taskIds[0]! : [],
      );
      return ids.length === count && !ids.includes(except) && ids;
    }, TIMEOUT_MS);
  const lines = (output: string): string[] => output.replaceAll(/ +\|/g, ' |').trimEnd().split('\n').sort();
  const connect = (port: number): net.Socket => net.connect({ port, host: '127.0.0.1', allowHalfOpen: true });
  const echo = (port: number, message: string): Promise<string> => text(connect(port).end(message));

  /** In this process, which is cheaper. */
  async function cliAs(token: string, ...args: string[]): Promise<Ending> {
    let [stdout, stderr] = ['', ''];
    const out = (data: string | Uint8Array): void => void (stdout += Buffer.from(data).toString());
    const err = (data: string | Uint8Array): void => void (stderr += Buffer.from(data).toString());
    const env = { ...cluster.env, TEPUI_TOKEN: token, TEPUI_TIMEOUT: '60' };
    const terminals = { out: false, err: false };
    const code = await main(args, { ...io, out, outBytes: out, err, errBytes: err, env, terminals });
    return { code, stdout, stderr };
  }

  before(async () => {
    cluster = await GuardedCluster.start({ agents: 1, respawn: true });
    admin = cluster.operator;
    const talk = 'echo out; echo err >&2; exec sleep 600';
    const crash = 'if [ -e ran ]; then echo second; exec sleep 600; fi; : > ran; printf first; exit 1';
    const check = { port: 'echo', interval: 0.2 };
    await admin.services.apply([
      { ...SMALL, name: 'shop/web', role: 'a', instances: 2, command: talk },
      {
        ...SMALL,
        name: 'shop/pod',
        role: 'b',
        command: talk,
        sidecars: [{ name: 'side', cpus: 0.01, mem: 16, command: 'echo beside; exec sleep 600' }],
      },
      { ...SMALL, name: 'shop/quiet', role: 'a', command: 'exec sleep 600' },
      { ...SMALL, name: 'crash', command: crash },
      {
        ...SMALL,
        name: 'echo',
        mem: 128,
        role: 'a',
        command: [process.execPath, '-e', ECHO],
        ports: ['echo', 'shut'],
        ready: check,
      },
      {
        kind: 'job',
        name: 'report',
        cpus: 0.01,
        mem: 16,
        retries: 0,
        command: 'echo half; echo broken >&2; exit 3',
      },
    ] as ServiceInput[]);
    await Promise.all([ready('shop/web', 2), ready('shop/pod', 1), ready('shop/quiet', 1), ready('echo', 1)]);
  });

  after(async () => {
    await Promise.all(running.map((one) => one.end('SIGKILL')));
    await cluster.stop();
  });

  it('logs merges both streams of all instances, and a task keeps its plain stdout', async () => {
    const ids = await ready('shop/web', 2);
    const all = await cli('logs', 'shop/web');
    assert.deepEqual(
      [all.code, lines(all.stdout)],
      [0, ids.flatMap((id) => [`${id} | err`, `${id} | out`]).sort()],
    );
    assert.deepEqual(await cli('logs', ids[0]!), { code: 0, stdout: 'out\n', stderr: '' });
  });

  it('logs of one instance keeps stdout plain, and prints its stderr and its sidecar on stderr', async () => {
    const { stdout, stderr } = await cli('logs', 'shop/pod');
    assert.equal(stdout, 'out\n');
    assert.match(lines(stderr).join(), /^err,shop_pod\.\w+\.side \| beside$/);
  });

  it('a group shows what the token may read, and names the rest', async () => {
    const token = await cluster.token('ann', [
      { actions: ['read-only'] },
      { actions: ['sandbox.read'], roles: ['a'], users: [userInfo().username] },
    ]);
    const { code, stdout, stderr } = await cliAs(token, 'logs', 'shop/', '--stdout');
    assert.match(stdout, /^(shop_web\.\w+ +\| out\n){2}$/);
    assert.match(stderr, /cannot read shop\/pod: .*sandbox\.read/);
    assert.equal(code, 1);
  });

  it('previous shows the process that crashed, and since what came after it', async () => {
    const times = await eventually(async () => {
      const found = [];
      for await (const event of admin.logs.of('crash')) if (event.kind === 'line') found.push(event.timeMs);
      return (
        found.length === 2 && (await admin.services.get('crash')).instances[0]!.state === 'running' && found
      );
    }, TIMEOUT_MS);
    assert.equal((await cli('logs', 'crash', '--previous')).stdout, 'first');
    const since = new Date(times[1]!).toISOString();
    assert.equal((await cli('logs', 'crash', '--since', since, '--timestamps')).stdout, `${since} second\n`);
  });

  it('a failed job shows its stderr, and following it ends with its run', async () => {
    await admin.jobs.wait('report', 0);
    assert.deepEqual(await cli('logs', 'report', '-f'), { code: 0, stdout: 'half\n', stderr: 'broken\n' });
    const { stdout, stderr } = await cli('jobs', 'logs', 'report');
    assert.deepEqual([stdout, stderr.endsWith('\nbroken\n')], ['half\n', true]);
  });

  it('following goes on with a replacement, until Ctrl-C', async () => {
    const [old, kept] = await ready('shop/web', 2);
    const logs = start('logs', 'shop/web', '-f');
    await eventually(() => lines(logs.stdout).length === 4, TIMEOUT_MS);
    await admin.services.kill('shop/web', old!);
    const fresh = (await ready('shop/web', 2, old)).find((id) => id !== kept)!;
    await eventually(() => lines(logs.stdout).includes(`${fresh} | err`), TIMEOUT_MS);
    assert.equal((await logs.end('SIGINT')).code, 130);
  });

  it('following ends when its reader is gone', async () => {
    const logs = start('logs', 'shop/web', '-f');
    logs.whenEnded.catch(() => {});
    running.pop();
    logs.child.stdout!.destroy();
    assert.deepEqual([await once(logs.child, 'exit'), logs.stderr], [[130, null], '']);
    logs.sever();
  });

  it('exec picks one of several instances', async () => {
    const { code, stdout, stderr } = await cli('exec', '-n', 'shop/web', '--', 'echo', 'hello');
    assert.deepEqual([code, stdout], [0, 'hello\n']);
    assert.match(stderr, /^tepui: using shop_web\.\w+\n$/);
  });

  it('port-forward needs its own action and a declared port, and is audited once', async () => {
    const rule = { roles: ['a'], users: [userInfo().username] };
    const open = async (name: string, action: string, port: string): Promise<void> => {
      const token = await cluster.token(name, [{ actions: ['read-only'] }, { ...rule, actions: [action] }]);
      const operator = new Operator({ ...cluster.connection, token, timeoutMs: TIMEOUT_MS });
      try {
        const forward = await operator.portForward({ to: { service: 'echo' }, port });
        assert.deepEqual(
          [await echo(forward.local.port, 'a'), await echo(forward.local.port, 'b')],
          ['a.', 'b.'],
        );
        await forward.close();
      } finally {
        operator.close();
      }
    };
    await assert.rejects(open('bob', 'task.exec', 'echo'), { code: 'PERMISSION_DENIED' });
    const masterPort = cluster.grpcAddresses[0]!.split(':')[1]!;
    await assert.rejects(open('cid', 'task.forward', masterPort), /declares no TCP port/);
    await open('dan', 'task.forward', 'echo');
    const entries = (await cluster.audit()).filter(({ principal }) => principal === 'dan');
    assert.deepEqual(
      entries.map(({ action }) => action),
      ['task.forward'],
    );
  });

  describe('a forwarded port', () => {
    let forward: TepuiProcess;
    let ports: number[];

    before(async () => {
      forward = start('port-forward', 'echo', ':echo', 'shut');
      ports = await eventually(() => {
        assert.equal(forward.hasEnded, false, forward.stderr);
        const found = [...forward.stdout.matchAll(/^Forwarding 127\.0\.0\.1:(\d+) /gm)].map(([, port]) =>
          Number(port),
        );
        return found.length === 2 && found;
      }, TIMEOUT_MS);
    });

    it('carries 300 connections at once, each with a half-close', async () => {
      const sockets = Array.from({ length: 300 }, () => connect(ports[0]!));
      for (const socket of sockets) socket.write('x');
      await Promise.all(sockets.map((socket) => once(socket, 'readable')));
      const answers = await Promise.all(sockets.map((socket, i) => text(socket.end(String(i)))));
      assert.deepEqual(
        answers,
        sockets.map((_, i) => `x${i}.`),
      );
    });

    it('resets a connection that the task refuses, and says why', async () => {
      await assert.rejects(text(connect(ports[1]!)), { code: 'ECONNRESET' });
      await eventually(() => /port shut failed: .*ECONNREFUSED/.test(forward.stderr), TIMEOUT_MS);
    });

    it('holds back 100 MB that are not read, serves others meanwhile, and delivers them through the death of the leader', async () => {
      const block = randomBytes(1_000_000);
      const socket = connect(ports[0]!);
      const [sent, received] = [createHash('sha1'), createHash('sha1')];
      let written = 0;
      const writing = (async () => {
        for (; written < 100; written++) {
          const data = Buffer.concat([Buffer.of(written), block]);
          sent.update(data);
          if (!socket.write(data)) await once(socket, 'drain');
        }
        socket.end();
      })();
      for (let i = 0; i < 100; i++) assert.equal(await echo(ports[0]!, 'other'), 'other.');
      assert.ok(written < 50, `${written} MB were taken`);
      const { leader } = await admin.statusOnceLed();
      let bytes = 0;
      for await (const data of socket as AsyncIterable<Buffer>) {
        if (bytes < 3e7 && bytes + data.length >= 3e7) cluster.signal(leader!, 'SIGKILL');
        bytes += data.length;
        received.update(data);
      }
      await writing;
      assert.equal(received.digest('hex'), sent.update('.').digest('hex'));
    });

    it('leads to the replacement of its instance, and outlasts a restart of the agent', async () => {
      const [old] = await ready('echo', 1);
      await admin.services.kill('echo', old!);
      const [fresh] = await ready('echo', 1, old);
      assert.equal(await echo(ports[0]!, 'new'), 'new.');
      await eventually(() => forward.stderr.includes(`now leads to ${fresh}`), TIMEOUT_MS);
      cluster.signal('a1', 'SIGKILL');
      await eventually(async () => (await echo(ports[0]!, 'back').catch(() => '')) === 'back.', TIMEOUT_MS);
      assert.equal((await forward.end('SIGINT')).code, 130);
    });
  });
});
