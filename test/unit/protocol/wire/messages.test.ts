import assert from 'node:assert/strict';
import type { AgentId, FrameworkId, SessionId, TaskId } from '../../../../lib/base/primitives/index.js';
import { TepuiError } from '../../../../lib/base/primitives/index.js';
import {
  agentService,
  mesosCodecs,
  toMilliseconds,
  toNanoseconds,
  operatorService,
  peerService,
  schedulerService,
  type WireAgentMessage,
  type Hello,
  type WireMasterMessage,
  type SchedulerReply,
  type SchedulerRequest,
  type mesos,
} from '../../../../lib/protocol/wire/index.js';
import { peerService as generatedPeer } from '../../../../lib/protocol/wire/generated/peer-service.js';
import { messageType } from '../../../../lib/protocol/wire/protos.js';

const session = '00000000000000ab' as SessionId;
const frameworkId = 'f' as FrameworkId;
const taskId = 't' as TaskId;

function refusedWith(code: string): (error: unknown) => boolean {
  return (error) => error instanceof TepuiError && error.code === code;
}

describe('messages of tepui.v1', () => {
  const { request, response } = schedulerService.methods.call;
  const revive: SchedulerRequest = {
    session,
    sequence: 300,
    acknowledgedBelow: 2 ** 53 - 1,
    call: { type: 'REVIVE' },
  };

  it('have the bytes that protobuf prescribes', () => {
    assert.equal(
      request.encode(revive).toString('hex'),
      '0a1030303030303030303030303030306162' + // 1: session, 16 bytes
        '10ac02' + // 2: sequence 300
        '1a021005' + // 3: call, 2 bytes, with 2: type 5
        '20ffffffffffffff0f', // 4: acknowledged_below 2^53 - 1
    );
  });

  it('mean zero, empty and false by what is absent', () => {
    assert.deepEqual(response.decode(Buffer.from('12021200', 'hex')), {
      kind: 'refused',
      sequence: 0,
      refusal: { code: '', message: '', outcomeUnknown: false },
    });
  });

  it('are malformed when a counter does not fit a safe integer', () => {
    const tooLarge = Buffer.from('1080808080808080101a021005', 'hex');
    assert.throws(() => request.decode(tooLarge), refusedWith('MALFORMED'));
  });

  it('are malformed when they end early or a part is missing', () => {
    assert.throws(() => request.decode(Buffer.from('1a0a1005', 'hex')), refusedWith('MALFORMED'));
    const refusedWithoutRefusal = Buffer.from('12020801', 'hex');
    assert.throws(() => response.decode(refusedWithoutRefusal), refusedWith('MALFORMED'));
  });

  it('are unsupported when a oneof holds nothing that this release knows', () => {
    assert.throws(() => response.decode(Buffer.from('4801', 'hex')), refusedWith('UNSUPPORTED'));
  });

  it('above their limit are refused by name, at either side', () => {
    const long = { ...revive, session: 'x'.repeat((4 << 20) + 1) as SessionId };
    assert.throws(() => request.encode(long), refusedWith('TOO_LARGE'));
    assert.throws(() => request.decode(Buffer.alloc((4 << 20) + 1)), refusedWith('TOO_LARGE'));
  });

  it('keep a false and an empty member of a oneof apart from an absent one', () => {
    const events = operatorService.methods.events.response;
    const heartbeat = { index: 7, heartbeat: false };
    assert.deepEqual(events.decode(events.encode(heartbeat)), heartbeat);
    const removed = { index: 8, agent_removed: '' };
    assert.deepEqual(events.decode(events.encode(removed)), removed);
  });
});

describe('messages that carry Mesos', () => {
  const request: SchedulerRequest = {
    session,
    sequence: 1,
    acknowledgedBelow: 0,
    instance: 2 ** 40 + 7,
    call: {
      framework_id: { value: 'f' },
      type: 'KILL',
      kill: {
        task_id: { value: 't' },
        kill_policy: { grace_period: { nanoseconds: '9223372036854775807' } },
      },
    },
  };

  it('have the bytes that protobuf prescribes, and keep 64 bits exactly', () => {
    const codec = schedulerService.methods.connect.request;
    const bytes = codec.encode(request);
    assert.equal(
      bytes.toString('hex'),
      '0a1030303030303030303030303030306162' + // 1: session
        '1001' + // 2: sequence
        '1a1c' + // 3: call, 28 bytes
        '0a030a0166' + // 1: framework_id
        '1006' + // 2: type KILL
        '3213' + // 6: kill, 19 bytes
        '0a030a0174' + // 1: task_id
        '1a0c0a0a' + // 3: kill_policy, 1: grace_period
        '08ffffffffffffffff7f' + // 1: nanoseconds
        '28878080808020', // 5: instance
    );
    assert.deepEqual(codec.decode(bytes), request);
  });

  it('keep absent apart from default', () => {
    const { frameworkInfo } = mesosCodecs;
    const plain: mesos.FrameworkInfo = { user: 'u', name: 'n' };
    assert.deepEqual({ ...frameworkInfo.decode(frameworkInfo.encode(plain)) }, plain);
    const explicit: mesos.FrameworkInfo = { user: 'u', name: 'n', role: '*', failover_timeout: 0 };
    assert.deepEqual({ ...frameworkInfo.decode(frameworkInfo.encode(explicit)) }, explicit);
  });

  it('are malformed without a required field', () => {
    assert.throws(() => mesosCodecs.frameworkInfo.decode(Buffer.alloc(0)), refusedWith('MALFORMED'));
  });

  it('are malformed when the field that a call names is missing', () => {
    const type = messageType('mesos', 'mesos.v1.scheduler.Call');
    const empty = type.serialize({ type: 'ACCEPT' });
    assert.throws(() => mesosCodecs.call.decode(empty), refusedWith('MALFORMED'));
    const revive = type.serialize({ type: 'REVIVE' });
    assert.deepEqual({ ...mesosCodecs.call.decode(revive) }, { type: 'REVIVE' });
  });

  it('give a call of a newer release the type UNKNOWN', () => {
    const { request } = schedulerService.methods.call;
    assert.equal(request.decode(Buffer.from('1a021063', 'hex')).call.type, 'UNKNOWN');
  });

  it('refuse a task state of a newer release instead of taking it for another', () => {
    const unknownState = Buffer.from('0a030a01741063', 'hex');
    assert.throws(() => mesosCodecs.taskStatus.decode(unknownState), refusedWith('MALFORMED'));
  });

  it('tell accepted, refused and event apart', () => {
    const codec = schedulerService.methods.call.response;
    const replies: SchedulerReply[] = [
      { kind: 'accepted', sequence: 1, index: 0 },
      {
        kind: 'refused',
        sequence: 2,
        refusal: { code: 'INVALID_OFFER', message: 'gone', outcomeUnknown: false, retry: 'NEW_REQUEST' },
      },
      { kind: 'event', index: 9, event: { type: 'HEARTBEAT' }, patienceMs: 0 },
    ];
    for (const reply of replies) assert.deepEqual(codec.decode(codec.encode(reply)), reply);
  });

  it('bring an agent with everything it holds', () => {
    const codec = agentService.methods.connect.request;
    const run = { frameworkId, executorId: 'e' as never, revision: 4 };
    const messages: WireAgentMessage[] = [
      {
        kind: 'register',
        agentId: null,
        clusterId: null,
        info: {
          hostname: 'h',
          port: 5051,
          resources: [{ name: 'ports', type: 'RANGES', ranges: { range: [{ begin: '1', end: '2' }] } }],
        },
        bootId: 'b',
        knownRevision: 5,
        tasks: [{ frameworkId, taskId, lastSequence: 3, terminal: true, launchRevision: 4, settled: false }],
        incarnation: 'i',
        protocol: 1,
        enforced: ['mem'],
        diskIsMeasured: true,
        dnsPort: 8600,
        hostAccess: {
          hostPaths: ['/srv'],
          readOnlyHostPaths: ['/opt'],
          allowedCapabilities: ['NET_ADMIN'],
          allowPrivileged: true,
          devices: ['/dev/dri'],
          shareTypes: ['nfs'],
        },
        release: '0.2.0+1a2b3c4d',
        moreResources: [{ name: 'gpus', type: 'SET', set: { item: ['a'] } }],
        executors: [run],
      },
      {
        kind: 'update',
        frameworkId,
        taskId,
        sequence: 1,
        status: { task_id: { value: 't' }, state: 'TASK_FAILED' },
        exit: { how: { kind: 'code', value: 0 }, atMs: 12 },
        launchRevision: 4,
      },
      { kind: 'executorExit', run, waitStatus: 0 },
      { kind: 'executorExit', run, waitStatus: null },
      { kind: 'heartbeat', sentAtMs: 1_763_900_000_000 },
    ];
    for (const message of messages) assert.deepEqual(codec.decode(codec.encode(message)), message);
  });

  it('keep a grace period of zero apart from none', () => {
    const codec = agentService.methods.connect.response;
    for (const graceMs of [null, 0, 5000]) {
      const kill: WireMasterMessage = { kind: 'kill', frameworkId, taskId, graceMs, revision: 4 };
      assert.deepEqual(codec.decode(codec.encode(kill)), kill);
    }
    const registered: WireMasterMessage = {
      kind: 'registered',
      agentId: 'a' as AgentId,
      clusterId: 'c' as never,
      revision: 0,
      heartbeatMs: 3000,
      timeoutMs: 15_000,
      unknownTasks: [{ frameworkId, taskId }],
      authMode: '',
      servesHistory: false,
      ip: '10.0.0.7',
    };
    assert.deepEqual(codec.decode(codec.encode(registered)), registered);
  });

  it('turn nanoseconds into milliseconds and back', () => {
    assert.equal(toMilliseconds({ nanoseconds: '1763900000123456789' }), 1_763_900_000_123);
    assert.equal(toNanoseconds(1_763_900_000_123).nanoseconds, '1763900000123000000');
    assert.equal(toNanoseconds(2.5).nanoseconds, '2500000');
  });
});

describe('messages between members', () => {
  const hello: Hello = {
    protocol: 1,
    member_id: 'm1',
    node_id: 'm1@0123456789abcdef',
    boot: 3,
    cluster_id: '',
    release: '0.1.0',
    pid: 77,
    http: '',
    grpc: '127.0.0.1:5060',
    zk: '',
    peer: '127.0.0.1:5070',
    memory_budget_bytes: 2 ** 40,
    acknowledged_term: 2,
    acknowledged_index: 2 ** 33,
    generation: 2 ** 41,
    unbound: true,
    start: '89abcdef',
    acknowledged_node: 'm2@0123456789abcdef',
    holds_term: 4,
    holds_index: 2 ** 34,
    damaged: true,
    voters: ['m1@0123456789abcdef', 'm2@0123456789abcdef'],
    outgoing: ['m3@0123456789abcdef'],
  };

  it('begin with a hello', () => {
    const { request, response } = peerService.methods.stream;
    assert.deepEqual(request.decode(request.encode({ hello })), { hello });
    assert.deepEqual(response.decode(response.encode({ hello })), { hello });
  });

  it('carry frames in the same bytes as the schema would', () => {
    const general = generatedPeer.methods.stream.request;
    const { request } = peerService.methods.stream;
    for (const size of [0, 1, 127, 128, 16_383, 16_384, 3 << 20]) {
      const value = new Uint8Array(size).fill(7);
      const bytes = request.encode({ frames: value });
      assert.ok(bytes.equals(general.encode({ frames: value })), `${size} bytes`);
      const read = request.decode(bytes);
      assert.ok(read.frames && Buffer.compare(read.frames, value) === 0, `${size} bytes`);
    }
  });

  it('are read by the schema when a member writes frames in another way', () => {
    const twice = Buffer.from('120101120102', 'hex');
    const read = peerService.methods.stream.request.decode(twice);
    assert.ok(read.frames?.length === 1 && read.frames[0] === 2);
  });

  it('carry a chunk of a snapshot with a checksum of four bytes', () => {
    const codec = peerService.methods.sendSnapshot.request;
    const chunk = { number: 4, bytes: Buffer.of(9), crc: 0xfffffffe, last: true, digest: 'f', records: 3 };
    const bytes = codec.encode({ chunk });
    assert.equal(bytes.toString('hex'), '121108041201091dfeffffff20012a01663003');
    assert.deepEqual(codec.decode(bytes), { chunk });
  });
});
