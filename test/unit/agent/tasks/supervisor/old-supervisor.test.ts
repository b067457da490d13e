import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import { acquireLock } from '../../../../../lib/agent/common/lock.js';
import { agentDirectory, type AgentDirectory } from '../../../../../lib/agent/common/names.js';
import { thisPlatform } from '../../../../../lib/agent/common/platform/index.js';
import { renameFormerJournal } from '../../../../../lib/agent/compat/supervisor-names.js';
import { SupervisorClient } from '../../../../../lib/agent/tasks/supervisor/client.js';
import type { HeldTask, SpawnOrder } from '../../../../../lib/agent/tasks/supervisor/port.js';
import {
  MessageReader,
  sendMessage,
  type ToSupervisor,
} from '../../../../../lib/agent/tasks/supervisor/protocol.js';
import type { FrameworkId, TaskId } from '../../../../../lib/base/primitives/index.js';
import { SYSTEM } from '../../../../../lib/base/tools/system/index.js';
import { eventually } from '../../../../support/eventually.js';
import { quiet } from '../../../../support/quiet.js';
import { tempDirectory } from '../../../../support/temp-directory.js';

const TASK: HeldTask = {
  frameworkId: 'F1' as FrameworkId,
  taskId: 't' as TaskId,
  state: { kind: 'running', pid: 7 },
};
const ORDER: SpawnOrder = { ...TASK, sandbox: '/nowhere', file: 'true', argv: ['true'], env: {} };
const PRESENT = { pid: 2, views: true, tasks: [] } as const;
const ofRelease06 = (...tasks: HeldTask[]) => ({ pid: 1, stop: true, tasks }) as const;

// test/compat/upgrade/supervisor.test.ts has the same with the releases' own supervisors.
describe('a task supervisor of an earlier release', () => {
  let temporary: ReturnType<typeof tempDirectory>;
  let directory: AgentDirectory;
  let server: net.Server | undefined;
  let client: SupervisorClient | undefined;
  /** The requests to each supervisor, and the client's events. */
  let seen: string[];

  beforeEach(() => {
    temporary = tempDirectory();
    directory = agentDirectory(temporary.path);
    fs.mkdirSync(directory.meta);
    seen = [];
  });

  afterEach(() => {
    client?.close();
    server?.close();
    temporary.remove();
  });

  /** Connects a client to a socket that greets each connection as the next of these supervisors. */
  async function connect(
    ...greetings: { pid: number; views?: true; stop?: true; tasks: readonly HeldTask[] }[]
  ): Promise<SupervisorClient> {
    server = net.createServer((socket) => {
      const greeting = greetings.shift()!;
      const reader = new MessageReader<ToSupervisor>();
      socket.on('data', (chunk) =>
        reader.push(chunk, ({ op }) => {
          seen.push(`${op} to ${greeting.pid}`);
          if (op === 'shut-down') socket.end();
        }),
      );
      sendMessage(socket, { op: 'hello', version: 1, ...greeting });
    });
    await once(server.listen(directory.supervisorSocket), 'listening');
    const ignore = (): void => {};
    client = new SupervisorClient({
      ...SYSTEM,
      directory,
      platform: thisPlatform(),
      launch: ignore,
      logger: quiet,
    });
    client.start({
      onTasks: ignore,
      onStarted: ignore,
      onEnded: ignore,
      onDown: ignore,
      onOldSupervisor: (pid) => seen.push(`old: ${pid}`),
      onFatal: ({ message }) => seen.push(message),
    });
    return client;
  }

  async function assertSeen(...expected: string[]): Promise<void> {
    await eventually(() => seen.length >= expected.length, 10_000);
    assert.deepEqual(seen.splice(0), expected);
  }

  it('is replaced at once if it has no tasks', async () => {
    await connect(ofRelease06(), PRESENT);
    await assertSeen('shut-down to 1', 'old: null');
  });

  it('is reported, stays through a restart in place, and is replaced after its last task', async () => {
    const supervisor = await connect(ofRelease06(TASK), PRESENT);
    await assertSeen('old: 1');
    supervisor.forget(TASK);
    supervisor.run(ORDER);
    await assertSeen('forget to 1', 'run to 1');
    supervisor.kill(TASK, 0);
    await assertSeen('kill to 1');
    supervisor.forget(TASK);
    await assertSeen('forget to 1', 'shut-down to 1', 'old: null');
  });

  it('is replaced only once, since the installed files may be old too', async () => {
    await connect(ofRelease06(), { ...ofRelease06(), pid: 3 });
    await assertSeen('shut-down to 1', 'old: 3');
  });

  it('is refused if it is of 0.1.0 and has a task', async () => {
    await connect({ pid: 1, tasks: [TASK] });
    assert.match(await eventually(() => seen[0], 10_000), /\(pid 1\) is of release 0\.1\.0.*`kill 1`/);
  });

  it('leaves a journal of the former name to the next supervisor, once it has exited', () => {
    fs.writeFileSync(`${directory.meta}/holder.log`, 'exit codes');
    const lock = acquireLock(`${directory.meta}/holder.lock`, thisPlatform());
    assert.throws(() => renameFormerJournal(directory, thisPlatform()), { code: 'HOST_NOT_READY' });
    lock.release();
    renameFormerJournal(directory, thisPlatform());
    assert.equal(fs.readFileSync(directory.supervisorJournal, 'utf8'), 'exit codes');
  });
});
