// Tags: slow
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { request } from 'node:http';
import { agentMessage } from '../../../../lib/agent/control/grpc/messages.js';
import { readOutput } from '../../../../lib/agent/tasks/logs/output.js';
import type { TaskRef } from '../../../../lib/agent/common/types.js';
import {
  RecordIoReader,
  mesosCodecs,
  mesosJson,
  recordIo,
  type agent,
  type mesos,
} from '../../../../lib/protocol/wire/index.js';
import { AgentRig } from '../../../support/agent/agent-process.js';
import { WAIT_MS, run, written } from '../../../support/agent/limited-tasks.js';
import { isRunning } from '../../../support/agent/processes.js';
import { eventually } from '../../../support/eventually.js';

const JSON_TYPE = 'application/json';
const PROTOBUF = 'application/x-protobuf';
const LATEST = '/frameworks/F1/executors/t/runs/latest';

describe('the HTTP API of an agent with http.open', () => {
  const access = { open: true, loopback: true, allowedHosts: [] };
  let rig: AgentRig;
  let parent: mesos.ContainerID;

  const url = (path: string): string =>
    `http://127.0.0.1:${rig.master.connection!.registration.description.port}${path}`;
  const get = async <T>(path: string): Promise<T> => (await fetch(url(path))).json() as Promise<T>;
  const post = (call: agent.Call, more: { headers?: Record<string, string>; signal?: AbortSignal } = {}) =>
    fetch(url('/api/v1'), {
      method: 'POST',
      body: mesosJson.agentCall.encode(call),
      ...more,
      headers: { 'content-type': JSON_TYPE, ...more.headers },
    });
  const ask = async (call: agent.Call): Promise<agent.Response> =>
    mesosJson.agentResponse.decode(await (await post(call)).text());
  const child = (value: string) => ({ container_id: { value, parent } });

  async function* outputOf(response: Response): AsyncGenerator<string> {
    const reader = new RecordIoReader();
    for await (const chunk of response.body!)
      for (const record of reader.push(chunk as Uint8Array))
        yield Buffer.from(mesosJson.processIo.decode(record).data!.data!).toString();
  }
  async function wholeOutputOf(response: Response): Promise<string> {
    let text = '';
    for await (const piece of outputOf(response)) text += piece;
    return text;
  }

  before(async () => {
    rig = new AgentRig({
      options: {
        http: { listen: '127.0.0.1:0', access },
        logs: { maxFileMb: 1 / 1024, maxFiles: 9 },
      },
    });
    await rig.start();
    run(
      rig,
      't',
      'cpus:0.5;mem:64;ports:[80-81]',
      'ln -s /etc out; mkfifo say; exec 3<>say; echo hello; exec cat <&3',
    );
    await written(rig, 't');
    const [first] = await eventually(async () => {
      const containers = await get<{ container_id: string }[]>('/containers');
      return containers.length > 0 && containers;
    }, WAIT_MS);
    parent = { value: first!.container_id };
  });
  after(() => rig.stop());

  it('describes its tasks in protobuf, and in the JSON of the legacy endpoints', async () => {
    const body = mesosCodecs.agentCall.encode({ type: 'GET_STATE' });
    const response = await fetch(url('/slave(1)/api/v1'), {
      method: 'POST',
      body,
      headers: { 'content-type': PROTOBUF, accept: PROTOBUF },
    });
    const answer = mesosCodecs.agentResponse.decode(Buffer.from(await response.arrayBuffer()));
    assert.equal(
      answer.type === 'GET_STATE' && answer.get_state.get_tasks?.launched_tasks?.[0]?.task_id.value,
      't',
    );
    type Executor = { directory: string; tasks: { resources: object }[] };
    const executor = (await get<{ frameworks: { executors: Executor[] }[] }>('/slave(1)/state'))
      .frameworks[0]!.executors[0]!;
    assert.equal(executor.directory, fs.realpathSync(rig.sandbox('t')));
    assert.deepEqual(executor.tasks[0]!.resources, {
      cpus: 0.5,
      mem: 64,
      disk: 0,
      gpus: 0,
      ports: '[80-81]',
    });
    const [{ statistics }] = await get<[{ statistics: Record<string, unknown> }]>('/monitor/statistics');
    assert.equal(statistics['mem_soft_limit_bytes'], 64 << 20);
    assert.equal((await get<Record<string, number>>('/metrics/snapshot'))['slave/cpus_percent'], 0.125);
  });

  it("names the task's container in its status", async () => {
    const ref = { frameworkId: 'F1', taskId: 't' } as TaskRef;
    const update = await eventually(
      () => rig.master.updatesOf(ref).find(({ state }) => state === 'RUNNING'),
      WAIT_MS,
    );
    const message = agentMessage({ kind: 'update', update });
    assert.deepEqual(message.kind === 'update' && message.status.container_status, { container_id: parent });
  });

  it('streams what a task writes after the attach, ends with the task, and takes no input', async () => {
    run(rig, 'talker', 'cpus:0.1;mem:32', 'mkfifo say; exec 3<>say; echo before; read line <&3; echo $line');
    await written(rig, 'talker');
    const { container_id: value } = await eventually(async () => {
      const containers = await get<{ container_id: string; executor_id: string }[]>('/containers');
      return containers.find(({ executor_id }) => executor_id === 'talker');
    }, WAIT_MS);
    const container_id = { value };
    const attach = { type: 'ATTACH_CONTAINER_OUTPUT', attach_container_output: { container_id } } as const;
    const output = await post(attach);
    const attach_container_input = { type: 'CONTAINER_ID', container_id } as const;
    const input = await fetch(url('/api/v1'), {
      method: 'POST',
      headers: { 'content-type': 'application/recordio', 'message-content-type': PROTOBUF },
      body: recordIo(
        mesosCodecs.agentCall.encode({ type: 'ATTACH_CONTAINER_INPUT', attach_container_input }),
      ),
    });
    assert.match(`${input.status} ${await input.text()}`, /^400 .*--no-stdin/);
    fs.writeFileSync(rig.sandbox('talker', 'say'), 'after\n');
    assert.equal(await wholeOutputOf(output), 'after\n');
    assert.equal((await post(attach)).status, 404);
    const counted = ['slave/tasks_finished', 'slave/executors_terminated', 'gc/path_removals_pending'];
    await eventually(async () => {
      const metrics = await get<Record<string, number>>('/metrics/snapshot');
      return counted.every((name) => metrics[name] === 1);
    }, WAIT_MS);
  });

  it('answers every call that only reads, in JSON', async () => {
    const types = [
      'HEALTH',
      'VERSION',
      'METRICS',
      'FLAGS',
      'AGENT',
      'EXECUTORS',
      'FRAMEWORKS',
      'CONTAINERS',
      'OPERATIONS',
    ].map((name) => `GET_${name}`);
    for (const type of types) assert.equal((await ask({ type } as agent.Call)).type, type);
  });

  it("serves files by their host path and by Mesos's virtual path, and only from sandboxes", async () => {
    const entries = await get<{ path: string; mode: string }[]>(`/files/browse?path=${LATEST}`);
    assert.deepEqual(
      entries.map(({ path, mode }) => mode[0] + path.slice(LATEST.length)),
      ['l/out', 'p/say', '-/stderr', '-/stdout'],
    );
    assert.deepEqual(await get(`/files/read?path=${LATEST}/stdout&offset=-1`), { data: '', offset: 6 });
    assert.deepEqual(await get(`/files/read?path=${LATEST}/stdout&offset=1&length=3`), {
      data: 'ell',
      offset: 1,
    });
    const download = (path: string): Promise<Response> => fetch(url(`/files/download?path=${path}`));
    assert.equal(await (await download(fs.realpathSync(rig.sandbox('t', 'stdout')))).text(), 'hello\n');
    const refused = [
      `${LATEST}/out/passwd`,
      `${rig.directory}/meta/agent.log`,
      `${LATEST}/../../../meta/agent.log`,
      LATEST,
      '',
    ];
    assert.deepEqual(
      await Promise.all(refused.map(async (path) => (await download(path)).status)),
      [404, 404, 404, 400, 400],
    );
  });

  it('launches, kills, awaits and removes a nested container', async () => {
    const launch = {
      type: 'LAUNCH_CONTAINER',
      launch_container: { ...child('a'), command: { value: 'echo $MESOS_TASK_ID; sleep 600' } },
    } as const;
    const remove = { type: 'REMOVE_NESTED_CONTAINER', remove_nested_container: child('a') } as const;
    for (const [call, status] of [
      [launch, 200],
      [launch, 202],
      [remove, 400],
    ] as const)
      assert.equal((await post(call)).status, status);
    const output = outputOf(
      await post({ type: 'ATTACH_CONTAINER_OUTPUT', attach_container_output: child('a') }),
    );
    assert.equal((await output.next()).value, 't\n');
    const waiting = ask({ type: 'WAIT_CONTAINER', wait_container: child('a') });
    await post({ type: 'KILL_CONTAINER', kill_container: { ...child('a'), signal: 15 } });
    assert.deepEqual(await waiting, {
      type: 'WAIT_CONTAINER',
      wait_container: { exit_status: 15, state: 'TASK_FAILED' },
    });
    assert.equal((await output.next()).done, true);
    for (const status of [200, 404]) assert.equal((await post(remove)).status, status);
  });

  it('streams input into a session, and its output back', async () => {
    const session = await post(
      {
        type: 'LAUNCH_NESTED_CONTAINER_SESSION',
        launch_nested_container_session: { ...child('b'), command: { value: 'tr a-z A-Z; exit 4' } },
      },
      { headers: { accept: 'application/recordio', 'message-accept': JSON_TYPE } },
    );
    assert.equal(session.headers.get('message-content-type'), JSON_TYPE);
    const stdin = (text: string) =>
      ({
        type: 'PROCESS_IO',
        process_io: { type: 'DATA', data: { type: 'STDIN', data: Buffer.from(text) } },
      }) as const;
    const status = await new Promise((resolve) => {
      const headers = { 'content-type': 'application/recordio', 'message-content-type': PROTOBUF };
      const input = request(url('/api/v1'), { method: 'POST', headers }, (response) =>
        resolve(response.resume().statusCode),
      );
      for (const attach_container_input of [
        { type: 'CONTAINER_ID', ...child('b') } as const,
        stdin('abc'),
        stdin(''),
      ])
        input.write(
          recordIo(mesosCodecs.agentCall.encode({ type: 'ATTACH_CONTAINER_INPUT', attach_container_input })),
        );
    });
    assert.deepEqual([status, await wholeOutputOf(session)], [200, 'ABC']);
    const ended = await ask({ type: 'WAIT_NESTED_CONTAINER', wait_nested_container: child('b') });
    assert.equal(ended.type === 'WAIT_NESTED_CONTAINER' && ended.wait_nested_container.exit_status, 4 << 8);
  });

  it('kills a session whose connection closes', async () => {
    const abort = new AbortController();
    const launch_nested_container_session = {
      ...child('c'),
      command: { value: 'trap "" TERM; echo $$; exec sleep 600' },
    };
    const session = await post(
      { type: 'LAUNCH_NESTED_CONTAINER_SESSION', launch_nested_container_session },
      { signal: abort.signal },
    );
    const pid = Number((await outputOf(session).next()).value);
    assert.ok(isRunning(pid));
    abort.abort();
    await eventually(() => !isRunning(pid), WAIT_MS);
  });

  it('refuses what it cannot honour, and the requests of a web page', async () => {
    const launch = (more: Partial<agent.CallLaunchContainer>, headers = {}) =>
      post(
        {
          type: 'LAUNCH_CONTAINER',
          launch_container: { ...child('d'), command: { value: 'true' }, ...more },
        },
        { headers },
      );
    const responses = await Promise.all([
      launch({}, { origin: 'http://example.org' }),
      launch({ command: { value: 'true', user: 'root' } }),
      launch({ container_id: { value: 'd' } }),
      launch({ container_id: { value: 'd', parent: { value: 'none' } } }),
      launch(child('../d')),
      launch({ command: { value: 'a\0b' } }),
      post({ type: 'GET_LOGGING_LEVEL' }),
    ]);
    assert.deepEqual(
      responses.map(({ status }) => status),
      [403, 501, 501, 404, 400, 400, 501],
    );
  });

  it('rotates output while the agent is down, and loses none of it', async () => {
    await rig.signal('SIGKILL');
    const text = Array.from({ length: 1000 }, (_, i) => `${i}\n`).join('');
    fs.writeFileSync(rig.sandbox('t', 'say'), text);
    await eventually(() => rig.read('t', 'stdout').endsWith('999\n'), WAIT_MS);
    assert.equal(rig.read('t', 'stdout.3').length, 1024);
    const sandbox = { directory: fs.realpathSync(rig.sandbox('t')), volumes: [] };
    let all = '';
    for (let cursor = '', more = true; more;) {
      const output = readOutput(sandbox, { stderr: false, cursor });
      ({ cursor, more } = output);
      all += Buffer.from(output.data).toString();
    }
    assert.equal(all, `hello\n${text}`);
  });
});
