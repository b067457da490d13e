import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import path from 'node:path';
import type { Readable } from 'node:stream';
import { credentials, makeClientConstructor, type Client, type ServiceDefinition } from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
import { service as healthService } from 'grpc-health-check';
import { GrpcListener } from '../../../../lib/interfaces/api/grpc/listener.js';
import {
  agentService,
  type WireAgentMessage,
  type WireMasterMessage,
} from '../../../../lib/protocol/wire/index.js';
import { agentInfo } from '../../cluster/master/agents/agent-world.js';
import { ListenerWorld, Received } from './listener-world.js';

type Unary = (
  request: object,
  done: (error: Error | null, reply: { readonly status: string }) => void,
) => void;

interface ReflectionStream {
  write(request: object): void;
  end(): void;
  once(event: 'data', listener: (reply: ReflectionReply) => void): void;
}

interface ReflectionReply {
  readonly listServicesResponse: { readonly service: readonly { readonly name: string }[] };
}

describe('the gRPC listener', () => {
  let world: ListenerWorld;
  let clients: Client[];

  beforeEach(async () => {
    clients = [];
    world = new ListenerWorld();
    await world.start();
  });

  afterEach(async () => {
    for (const client of clients) client.close();
    await world.close();
  });

  function connect(service: ServiceDefinition): unknown {
    const Constructor = makeClientConstructor(service, 'any');
    const client = new Constructor(`127.0.0.1:${world.port}`, credentials.createInsecure());
    clients.push(client);
    return client;
  }

  function health(service: string): Promise<string> {
    const client = connect(healthService) as { check: Unary };
    return new Promise((resolve, reject) => {
      client.check({ service }, (error, reply) => {
        if (error === null) resolve(reply.status);
        else reject(error);
      });
    });
  }

  async function until(service: string, status: string): Promise<void> {
    while ((await health(service)) !== status) await new Promise((resolve) => setTimeout(resolve, 20));
  }

  it('is healthy while its member can serve, as a whole and by service', async () => {
    for (const service of [
      '',
      'tepui.v1.Agent',
      'tepui.v1.Scheduler',
      'tepui.v1.Operator',
      'tepui.v1.Coordination',
    ])
      assert.equal(await health(service), 'SERVING', service);
  });

  it('is not healthy while its member cannot serve, and again when it can', async () => {
    const status = world.replica.status.bind(world.replica);
    world.replica.status = () => ({ ...status(), trouble: 'no leader for 3.0 s' });
    await until('', 'NOT_SERVING');
    assert.equal(await health('tepui.v1.Scheduler'), 'NOT_SERVING');
    world.replica.status = status;
    await until('tepui.v1.Scheduler', 'SERVING');
  });

  it('tells those who watch its health what changes, and nothing else', async () => {
    const status = world.replica.status.bind(world.replica);
    const looks: (string | null)[] = [];
    let trouble: string | null = null;
    world.replica.status = () => {
      looks.push(trouble);
      return { ...status(), trouble };
    };
    const client = connect(healthService) as { watch(request: object): Readable };
    const told: string[] = [];
    const watch = client.watch({ service: '' });
    watch.on('data', (reply: { readonly status: string }) => told.push(reply.status));
    watch.on('error', () => undefined);
    for (const [next, expected] of [
      [null, 'SERVING'],
      ['no leader', 'NOT_SERVING'],
      [null, 'SERVING'],
    ] as const) {
      trouble = next;
      while (told.at(-1) !== expected) await new Promise((resolve) => setTimeout(resolve, 5));
      const seen = looks.length;
      while (looks.length < seen + 3) await new Promise((resolve) => setTimeout(resolve, 5));
    }
    assert.deepEqual(told, ['SERVING', 'NOT_SERVING', 'SERVING']);
  });

  it('tells tools which services there are', async () => {
    const directory = path.dirname(createRequire(import.meta.url).resolve('@grpc/reflection/package.json'));
    const protos = loadSync(path.join(directory, 'build/proto/grpc/reflection/v1/reflection.proto'));
    const service = protos['grpc.reflection.v1.ServerReflection'] as unknown as ServiceDefinition;
    const client = connect(service) as { ServerReflectionInfo(): ReflectionStream };
    const stream = client.ServerReflectionInfo();
    const reply = new Promise<ReflectionReply>((resolve) => stream.once('data', resolve));
    stream.write({ listServices: '' });
    const names = (await reply).listServicesResponse.service.map(({ name }) => name);
    stream.end();
    for (const name of [
      'tepui.v1.Agent',
      'tepui.v1.Scheduler',
      'tepui.v1.Operator',
      'tepui.v1.MesosOperator',
      'tepui.v1.Coordination',
    ])
      assert.ok(names.includes(name), `${name} is not among ${names.join(', ')}`);
  });

  it('names the port when another program holds it', async () => {
    const other = new GrpcListener({ ...world.options, port: world.port });
    await assert.rejects(other.start(), { code: 'PORT_IN_USE', message: new RegExp(`:${world.port} `) });
    await other.stop();
  });

  describe('for agents', () => {
    function dial() {
      const stream = world.client.open(agentService.methods.connect);
      return { stream, received: new Received<WireMasterMessage>(stream) };
    }

    function registration(): WireAgentMessage {
      return {
        kind: 'register',
        agentId: null,
        info: agentInfo(),
        bootId: 'boot',
        knownRevision: 0,
        tasks: [],
        incarnation: '00000000000000b7',
        protocol: 6,
        moreResources: [],
        enforced: [],
        hostAccess: null,
        dnsPort: 0,
        diskIsMeasured: false,
        release: '0.2.0',
        executors: [],
        clusterId: null,
      };
    }

    it('admits an agent and disconnects it when its stream ends', async () => {
      const { stream, received } = dial();
      stream.write(registration());
      await received.count(1);
      const [agent] = world.stateMachine.agents.list();
      assert.equal(agent?.status.kind, 'connected');
      stream.end();
      assert.equal(await received.end(), 'ended well');
      while (world.status(agent.agentId) !== 'disconnected')
        await new Promise((resolve) => setImmediate(resolve));
    });

    it('says in a message why it ends a stream', async () => {
      const { stream, received } = dial();
      stream.write({ ...registration(), clusterId: 'cluster-2' } as WireAgentMessage);
      assert.equal(await received.end(), 'ended well');
      const [refused] = received.messages;
      assert.deepEqual(refused?.kind === 'refused' && [refused.code, refused.outcomeUnknown], [
        'FOREIGN_CLUSTER',
        false,
      ]);
    });

    it('ends the stream of an agent that no answer could quote, and goes on', async () => {
      const { stream, received } = dial();
      const clusterId = 'x'.repeat((16 << 20) - 40);
      const longest = { info: { hostname: 'a' }, bootId: '', incarnation: '', clusterId };
      stream.write({ ...registration(), ...longest } as WireAgentMessage);
      assert.equal(await received.end(), 'TOO_LARGE');
      const another = dial();
      another.stream.write(registration());
      assert.equal((await another.received.count(1))[0]?.kind, 'registered');
    });

    it('ends a stream with a code for numbers that are none', async () => {
      const { stream, received } = dial();
      stream.write(registration());
      await received.count(1);
      const status = {
        task_id: { value: 't' },
        state: 'TASK_RUNNING',
        uuid: new Uint8Array(16),
        timestamp: -5,
      } as const;
      stream.write({
        kind: 'update',
        frameworkId: 'F',
        taskId: 't',
        sequence: 1,
        status,
        exit: null,
        launchRevision: 0,
      } as never);
      assert.equal(await received.end(), 'INVALID_ARGUMENT');
    });
  });
});
