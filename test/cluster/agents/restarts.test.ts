// Tags: slow, ci, serial
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import type { LaunchOrder } from '../../../lib/agent/common/link.js';
import type { mesos } from '../../../lib/protocol/wire/index.js';
import { AgentRig } from '../../support/agent/agent-process.js';
import { launch, statesOf, type LaunchOptions } from '../../support/agent/launches.js';
import { DAEMON, WAIT_MS, ending, linesOf, restarted, written } from '../../support/agent/limited-tasks.js';
import { isRunning } from '../../support/agent/processes.js';
import { eventually } from '../../support/eventually.js';

const SERVER = 'echo $$; exec sleep 600';
const AN_HOUR = { delayMs: 3_600_000 };

describe("the process of a service's task", () => {
  let rig: AgentRig;

  before(async () => {
    const logs = { maxFileMb: 1, maxFiles: 3 };
    const http = { listen: '127.0.0.1:0' };
    rig = new AgentRig({ options: { logs, http, timing: { confirmationMs: 100 } } });
    await rig.start();
  });
  after(() => rig.close());

  function serve(id: string, value: string, options: LaunchOptions = {}): LaunchOrder {
    return launch(rig.master, id, { restart: {}, ...options, task: { command: { value }, ...options.task } });
  }

  /** The pid of the nth process of a task that prints it. */
  async function pidOf(id: string, n: number): Promise<number> {
    return Number((await linesOf(rig, id, n))[n - 1]);
  }

  async function stop(launched: LaunchOrder): Promise<string> {
    rig.master.kill(launched.task);
    const { state, message } = await ending(rig, launched);
    assert.equal(state, 'KILLED');
    return message;
  }

  async function withoutMasters(work: () => Promise<void>): Promise<void> {
    const { answer } = rig.master;
    rig.master.answer = () => undefined;
    rig.master.connection!.end('the masters are down');
    try {
      await work();
    } finally {
      rig.master.answer = answer;
      rig.master.connection!.deliver(rig.master.registered());
    }
  }

  it('starts again in the same sandbox and log, with its volume, and its task keeps running', async () => {
    const volumes = [{ volume: { id: 'v', instance: 1, root: '' }, containerPath: 'data', readOnly: false }];
    const launched = serve('plain', `echo start >> data/starts; ${SERVER}`, { volumes });
    process.kill(await pidOf('plain', 1), 'SIGKILL');
    const down = await restarted(rig, launched, 1, true);
    assert.equal(down.restarts!.message, 'Command terminated with signal SIGKILL');
    assert.equal(down.results?.healthy, false);
    await restarted(rig, launched, 1);
    assert.ok(isRunning(await pidOf('plain', 2)));
    assert.equal(rig.read('plain', 'data/starts'), 'start\nstart\n');
    assert.equal(await stop(launched), 'Command terminated with signal SIGTERM');
    assert.deepEqual(statesOf(rig.master, launched), ['RUNNING', 'RUNNING', 'RUNNING', 'KILLED']);
    assert.deepEqual(fs.readdirSync(path.join(rig.directory, 'meta/orders')), []);
  });

  it('starts again only when the children of the last one are gone', async () => {
    const check = 'grep -qs "^State:.[RSD]" /proc/$(cat pid)/status && echo alive || echo gone';
    const script = `[ -e pid ] && { ${check}; exec sleep 600; }; ${DAEMON}; until [ -s pid ]; do sleep 0.02; done`;
    const launched = serve('parent', script);
    assert.equal(await written(rig, 'parent'), 'gone');
    assert.equal((await restarted(rig, launched, 1)).restarts!.message, 'Command exited with status 0');
    await stop(launched);
  });

  it('is killed and started again when it fails its health check, which then begins afresh', async () => {
    const health_check: mesos.HealthCheck = {
      type: 'COMMAND',
      command: { value: 'test -e well' },
      delay_seconds: 0,
      interval_seconds: 0.1,
      grace_period_seconds: 600,
      consecutive_failures: 1,
    };
    const launched = serve('sick', SERVER, { task: { health_check } });
    const healthy = (): Promise<boolean> =>
      eventually(() => rig.master.lastOf(launched.task)?.results?.healthy === true, WAIT_MS);
    const first = await pidOf('sick', 1);
    fs.writeFileSync(rig.sandbox('sick', 'well'), '');
    await healthy();
    fs.rmSync(rig.sandbox('sick', 'well'));
    const again = await restarted(rig, launched, 1);
    assert.match(
      again.restarts!.message,
      /^The health check failed .*\. Command terminated with signal SIGTERM$/,
    );
    assert.deepEqual([again.results?.healthy, isRunning(first)], [false, false]);
    fs.writeFileSync(rig.sandbox('sick', 'well'), '');
    await healthy();
    assert.equal(rig.master.lastOf(launched.task)!.restarts!.count, 1);
    await stop(launched);
  });

  it('keeps its count and its back-off when the agent restarts, and can be killed while it waits', async () => {
    const launched = serve('loop', 'echo ran; exit 127', { restart: AN_HOUR });
    const { message } = await restarted(rig, launched, 2, true);
    assert.equal(message, 'Command exited with status 127; restarting after 3600 s');
    await rig.signal('SIGKILL');
    await rig.start();
    assert.equal(
      await stop(launched),
      'Command exited with status 127; the task was stopped while it waited to restart',
    );
    assert.equal(rig.master.lastOf(launched.task)!.restarts!.count, 2);
    assert.equal(rig.read('loop', 'stdout'), 'ran\nran\n');
  });

  it('starts again without masters, also if it ended while no agent ran, and is reported later', async () => {
    const launched = serve('alone', SERVER);
    const first = await pidOf('alone', 1);
    await withoutMasters(async () => {
      process.kill(first, 'SIGKILL');
      const second = await pidOf('alone', 2);
      await rig.signal('SIGTERM');
      process.kill(second, 'SIGKILL');
      await rig.start();
      assert.ok(isRunning(await pidOf('alone', 3)));
    });
    await restarted(rig, launched, 2);
    await stop(launched);
  });

  it('causes few updates however often it ends while the masters are down', async () => {
    const launched = serve(
      'busy',
      'until [ -e go ]; do sleep 0.02; done; echo x | tee -a runs; [ $(wc -l < runs) = 9 ] && exec sleep 600',
    );
    await eventually(() => rig.master.lastOf(launched.task), WAIT_MS);
    await withoutMasters(async () => {
      fs.writeFileSync(rig.sandbox('busy', 'go'), '');
      await linesOf(rig, 'busy', 9);
    });
    assert.ok((await restarted(rig, launched, 8)).sequence <= 7);
    await stop(launched);
  });

  it('of a pod starts again alone, and a sidecar may finish', async () => {
    const executor = { type: 'DEFAULT', executor_id: { value: 'pod' } } as const;
    const pod = { group: 'main', executorRevision: rig.master.revision + 1 };
    const member = (id: string, value: string, mayFinish: boolean): LaunchOrder =>
      serve(id, value, { ...pod, restart: { mayFinish }, task: { executor } });
    const [main, side, init] = [
      member('main', SERVER, false),
      member('side', SERVER, true),
      member('init', 'true', true),
    ];
    assert.equal((await ending(rig, init)).state, 'FINISHED');
    const stays = await pidOf('main', 1);
    process.kill(await pidOf('side', 1), 'SIGKILL');
    await restarted(rig, side, 1);
    assert.ok(isRunning(stays));
    await stop(main);
    assert.equal((await ending(rig, side)).state, 'KILLED');
  });

  it('is not tried again if it could never start', async () => {
    const unfetched = serve('unfetched', '', {
      task: { command: { value: 'true', uris: [{ value: '/no/such/file' }] } },
    });
    const missing = serve('missing', '', { task: { command: { shell: false, value: '/no/such/program' } } });
    assert.equal((await ending(rig, unfetched)).reason, 'CONTAINER_LAUNCH_FAILED');
    assert.equal((await ending(rig, missing)).state, 'ERROR');
  });

  it('writes its output to no file that the last one has linked in its place', async () => {
    const victim = path.join(rig.directory, 'victim');
    fs.writeFileSync(victim, '');
    const script = `[ -e once ] && { echo out; echo err >&2; exec sleep 600; }; touch once; ln -f ${victim} stdout; ln -sf ${victim} stderr`;
    const launched = serve('linker', script);
    assert.deepEqual([await written(rig, 'linker'), await written(rig, 'linker', 'stderr')], ['out', 'err']);
    assert.equal(fs.readFileSync(victim, 'utf8'), '');
    await stop(launched);
  });
});
