// Tags: slow, ci
import assert from 'node:assert/strict';
import {
  Operator,
  Scheduler,
  type ConnectionOptions,
  type SchedulerOptions,
} from '../../../lib/client/index.js';
import { systemPorts } from '../../../lib/client/internal/index.js';
import { main } from '../../../lib/interfaces/cli/program/index.js';
import type { SchedulerJson } from '../../../lib/interfaces/cli/scheduler-details.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { TIMEOUT_MS } from '../../support/program.js';
import { Harness } from '../../unit/interfaces/cli/harness.js';

const SMALL = { cpus: 0.1, memMb: 32 };
const CLEAR_SCREEN = '\u001b[2J';

describe("an operator's commands for schedulers", function () {
  this.timeout(120_000);
  let cluster: DevCluster;
  let operator: Operator;
  let blue: ConnectionOptions;
  let green: ConnectionOptions;
  const started: Promise<Scheduler>[] = [];
  const ending = new AbortController();

  async function tepui(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await cluster.runCli(args);
    assert.equal(code, 0, stderr);
    return stdout;
  }

  async function connectionOf(principal: string): Promise<ConnectionOptions> {
    const token = await tepui('tokens', 'create', principal, '--policy', 'framework');
    return { ...cluster.connection, token: token.trim() };
  }

  function start(name: string, more: Partial<SchedulerOptions> = {}): Promise<Scheduler> {
    const options = { ...blue, name, user: 'nobody', onNotice: () => {}, signal: ending.signal, ...more };
    started.push(Scheduler.start(options));
    return started.at(-1)!;
  }

  async function finished(name: string, connection = blue): Promise<void> {
    const scheduler = await start(name, connection);
    await scheduler.run({ id: 'only', command: 'true', ...SMALL });
    await scheduler.finish();
  }

  /** A terminal whose user answers no. */
  function terminal(questions: string[]): Parameters<typeof main>[1] {
    const ask = async (question: string): Promise<string> => (questions.push(question), 'no');
    const ports = (): ReturnType<typeof systemPorts> => systemPorts(cluster.connection);
    const env = { TEPUI_MASTERS: cluster.grpcAddresses.join(',') };
    return { ...new Harness().io, env, ports, ask };
  }

  const principalsOf = async (name: string): Promise<string[]> =>
    (await operator.schedulers({ name })).items.map(({ principal }) => principal);

  before(async () => {
    cluster = await DevCluster.start({ masters: 1, agents: 1, secure: true });
    operator = new Operator(cluster.connection);
    [blue, green] = await Promise.all([connectionOf('blue'), connectionOf('green')]);
  });

  after(async () => {
    ending.abort();
    await Promise.allSettled(started.map(async (one) => (await one).close()));
    operator?.close();
    await cluster?.stop();
  });

  it('name the replicas, count the work and say why tasks wait, all as plain text', async () => {
    const replicaName = `first${CLEAR_SCREEN}\nforged`;
    const scheduler = await start('render', { replicaName });
    start('render', { replicaName: 'second' }).catch(() => {});
    await scheduler.run({ id: 'good', command: 'true', ...SMALL });
    await assert.rejects(scheduler.run({ id: 'bad', command: 'false', ...SMALL }));
    void scheduler.run({ id: 'long', command: 'sleep 900', ...SMALL });
    for (const id of [`huge${CLEAR_SCREEN}`, 'huge too'])
      void scheduler.run({ id, command: 'true', cpus: 64, memMb: 32 });
    await eventually(async () => {
      const [{ progress, replicas } = assert.fail()] = (await operator.schedulers({ name: 'render' })).items;
      return (
        replicas.length === 2 && progress.running === 1 && /64 cpus/.test(progress.waits[0]?.reason ?? '')
      );
    }, TIMEOUT_MS);

    const details =
      /^active replica +first\uFFFD\[2J\uFFFDforged\nstandbys +second\nwork +2 waiting, 1 running, 1 succeeded, 1 failed$/m;
    for (const noun of ['frameworks', 'schedulers']) {
      const text = await tepui(noun, 'show', 'render');
      assert.match(text, details);
      assert.match(text, /^ +2 {2}huge\uFFFD\[2J {2}it fits on no agent: it needs 64 cpus/m);
    }
    assert.match(await tepui('frameworks', 'show', 'render'), /^failover timeout +none$/m);
    assert.match(await tepui('frameworks'), / render .* none +leader$/m);
    assert.match(
      await tepui('schedulers'),
      /^render +blue +running +2 +1 +1 +1 +1 {2}first\uFFFD\[2J\uFFFDforged$/m,
    );

    const { items } = JSON.parse(await tepui('frameworks', '--json')) as { items: { name: string }[] };
    const shown = await tepui('frameworks', 'show', 'render', '--json');
    const { scheduler: json, ...framework } = JSON.parse(shown) as { scheduler: SchedulerJson };
    assert.deepEqual(
      framework,
      items.find(({ name }) => name === 'render'),
    );
    assert.deepEqual([json.activeReplica, json.standbys, json.waiting], [replicaName, ['second'], 2]);
    assert.deepEqual(JSON.parse(await tepui('schedulers', 'show', 'render', '--json')), json);
  });

  it('find a finished scheduler, and remove it so that a later start runs everything again', async () => {
    await finished('done');
    assert.match(
      await tepui('schedulers', 'show', 'done'),
      /^state +finished\nwork +0 waiting, 0 running, 1 succeeded, 0 failed\nkept +until it is removed$/m,
    );
    const { stderr } = await cluster.runCli(['frameworks', 'show', 'done']);
    assert.match(stderr, /`tepui schedulers show --principal blue done` shows the scheduler/);
    assert.match(await tepui('schedulers', 'remove', 'done'), /started again, it runs every task again/);
    assert.equal((await start('done')).counts.succeeded, 0);
  });

  it('say that the removal of a framework keeps the records of its scheduler', async () => {
    const scheduler = await start('torn');
    await scheduler.run({ id: 'kept', command: 'true', ...SMALL });
    await scheduler.submit({ id: 'huge', command: 'true', ...SMALL, cpus: 64 });
    assert.match(
      await tepui('frameworks', 'remove', 'torn'),
      /keeps its records.*\n.*`tepui schedulers remove --principal blue torn`/,
    );
    await scheduler.whenEnded();
    assert.match(await tepui('schedulers', 'show', 'torn'), /^paused +no task is launched until/m);
    assert.equal((await start('torn')).counts.succeeded, 1);
  });

  it('remove nothing if the name is unknown, or if two principals use it and none is given', async () => {
    await Promise.all([finished('twin'), finished('twin', green)]);
    for (const name of ['nobody', '']) {
      const unknown = await cluster.runCli(['schedulers', 'remove', name]);
      assert.match(unknown.stderr, /no scheduler matches .*\[UNKNOWN_SCHEDULER/);
    }
    const ambiguous = await cluster.runCli(['schedulers', 'remove', 'twin']);
    assert.match(ambiguous.stderr, /give --principal with one of "blue", "green"/);
    assert.deepEqual(await principalsOf('twin'), ['blue', 'green']);
    await tepui('schedulers', 'remove', 'twin', '--principal', 'green');
    await eventually(async () => (await principalsOf('twin')).join() === 'blue', TIMEOUT_MS);
  });

  it("reach a task of the principal that is named, and of no other team's scheduler", async () => {
    await Promise.all([finished('same'), finished('same', green)]);
    const submit = ['schedulers', 'submit', 'same', '--id', 'more', '--user', 'nobody', '--wait'];
    assert.match((await cluster.runCli([...submit, '--', 'true'])).stderr, /give --principal/);
    assert.match(await tepui(...submit, '--principal', 'green', '--', 'true'), /^state +succeeded$/m);
    const as = (token: unknown, ...args: string[]) =>
      cluster.runCli(['schedulers', ...args, '--token', token as string]);
    assert.match((await as(green.token, 'tasks', 'same')).stdout, /^more +succeeded/m);
    assert.doesNotMatch((await as(blue.token, 'tasks', 'same')).stdout, /^more/m);
    const foreign = await as(blue.token, 'forget', 'same', 'more', '--principal', 'green');
    assert.match(foreign.stderr, /UNKNOWN_SCHEDULER/);
  });

  it('count an uncommitted task apart, and ask on a terminal before they cancel or forget in bulk', async () => {
    const scheduler = await start('bulk');
    await assert.rejects(scheduler.run({ id: 'bad', command: 'false', ...SMALL }));
    await scheduler.submit({ id: 'huge', command: 'true', ...SMALL, cpus: 64 });
    await new Promise<void>((ended) => {
      const withResult = (): Promise<never> => new Promise(() => ended());
      void scheduler.run({ id: 'open', command: 'true', ...SMALL }, { withResult });
    });
    const questions: string[] = [];
    const io = terminal(questions);
    assert.equal(await main(['schedulers', 'cancel', 'bulk', '--all'], io), 2);
    assert.equal(await main(['schedulers', 'forget', 'bulk', '--failed'], io), 2);
    assert.match(
      questions.join(''),
      /the 1 waiting and 0 running tasks of bulk[^]*results of 1 failed task of bulk/,
    );
    assert.match(
      await tepui('schedulers', 'show', 'bulk'),
      /^work +1 waiting, 0 running, 1 uncommitted, 0 succeeded, 1 failed$/m,
    );
    assert.match(
      await tepui('schedulers', 'tasks', 'bulk', '--uncommitted'),
      /^TASK.*\nopen +uncommitted.*\n$/,
    );
  });

  it('ask on a terminal before they remove, unless --yes is given', async () => {
    await finished('asked');
    const questions: string[] = [];
    const io = terminal(questions);
    assert.equal(await main(['schedulers', 'remove', 'asked'], io), 2);
    assert.equal((await operator.schedulers({ name: 'asked' })).items[0]?.state, 'finished');
    assert.equal(await main(['schedulers', 'remove', 'asked', '--yes'], io), 0);
    assert.equal(questions.length, 1);
    assert.match(questions[0]!, /scheduler asked of blue.*\n.*runs every task again/);
    await eventually(async () => (await principalsOf('asked')).length === 0, TIMEOUT_MS);
  });
});
