// Tags: slow, ci
import assert from 'node:assert/strict';
import type { SessionId, TaskId } from '../../../../lib/base/primitives/index.js';
import { type Command, encodeCommand, TASK_STATE } from '../../../../lib/consensus/state/index.js';
import {
  A1,
  agent,
  bytes,
  Driver,
  F1,
  framework,
  launch,
  M1,
  SESSION,
  task,
  update,
  uuid,
} from './support/driver.js';
import { FlushedState, wholeFlush } from './support/durable.js';
import { acl, check, create, set, setAcl } from './zookeeper/client.js';

const COORDINATION = { session: '0000000000000001' as SessionId, attachment: 1 };
const TASK = { frameworkId: F1, taskId: 't1' as TaskId };
const OPS = [
  create('/a', 'ttl', acl(31, 'auth', '')),
  set('/a'),
  setAcl('/a', acl(31, 'ip', '::1')),
  check('/', -1),
];

/** What clients, frameworks and agents decide about. Each can be done after those before it. */
const COMMANDS: readonly Command[] = [
  { kind: 'session-open', session: SESSION, timeoutMs: 60_000 },
  {
    kind: 'in-session',
    session: SESSION,
    sequence: 1,
    acknowledgedBelow: 0,
    command: { kind: 'tree-create', path: '/c', data: bytes('d') },
  },
  {
    kind: 'coordination-open',
    ...COORDINATION,
    password: uuid(1),
    timeoutMs: 10_000,
    identities: [{ scheme: 'digest', id: 'u:h' }],
    member: M1,
  },
  { kind: 'coordination-authenticate', ...COORDINATION, identity: { scheme: 'digest', id: 'v:h' } },
  { kind: 'coordination-write', ...COORDINATION, ops: OPS, multi: true },
  {
    kind: 'in-session',
    session: SESSION,
    sequence: 2,
    acknowledgedBelow: 0,
    command: {
      kind: 'tree-transaction',
      identities: [{ scheme: 'sasl', id: 'blue' }],
      owner: { session: COORDINATION.session, password: uuid(1) },
      ops: [
        { op: 'check-absent', path: '/d' },
        { op: 'check-czxid', path: '/', czxid: 0, version: -1 },
        {
          op: 'create-with-parents',
          path: '/d/e',
          fromDepth: 1,
          data: bytes('d'),
          acl: acl(31, 'auth', ''),
          mode: 'ttl',
          ttlMs: 5000,
        },
        { op: 'contend', path: '/f/lock-', fromDepth: 1, data: bytes('d') },
        set('/c'),
        { op: 'contend-shared', path: '/g/lock-', fromDepth: 1, data: bytes('d'), limit: 2 },
        { op: 'put', path: '/h/i', fromDepth: 1, data: bytes('d'), ephemeral: false },
        { op: 'delete-all', path: '/h', denied: '', descendants: ['/h/i'] },
      ],
    },
  },
  framework(),
  { ...agent(), attributes: [{ name: 'rack', value: 'r1' }] },
  launch([task('t1')]),
  { kind: 'task-kill', ...TASK, graceMs: 5 },
  update('t1', 1, TASK_STATE.FINISHED),
  { kind: 'task-acknowledge', ...TASK, uuid: uuid(1) },
  { kind: 'framework-suppress', frameworkId: F1, roles: ['batch'] },
  { kind: 'framework-revive', frameworkId: F1, roles: ['batch'] },
];

/** End what belongs to somebody. */
const ENDS: readonly Command[] = [
  { kind: 'session-close', session: SESSION },
  { kind: 'coordination-close', ...COORDINATION },
  { kind: 'framework-teardown', frameworkId: F1, cause: 'asked', subscription: 1 },
  { kind: 'agent-remove', agentId: A1, cause: 'gone' },
];

const NUMBERS = [-1, 0, 2 ** 31, 2 ** 32 - 1, Number.MAX_SAFE_INTEGER];
const TEXTS = ['', '/', '..', 'a\0\ud83d', 'ä'.repeat(5000)];
/** More than a call can have arguments. */
const MANY = 130_000;
/** They say what a command is, not what is in it. */
const KINDS: ReadonlySet<string> = new Set(['kind', 'op', 'mode']);

/** The value with one thing in it at an edge of what can be said: each thing, each edge. */
function edgesOf(value: unknown): unknown[] {
  if (typeof value === 'number') return NUMBERS;
  if (typeof value === 'string') return TEXTS;
  if (value instanceof Uint8Array) return [bytes(''), new Uint8Array(300_000)];
  if (Array.isArray(value)) {
    const [first] = value as unknown[];
    const many = Array(typeof first === 'string' ? MANY : 1000).fill(first);
    return [[], many, ...value.flatMap((one, i) => edgesOf(one).map((edge) => value.with(i, edge)))];
  }
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, part]) =>
    KINDS.has(key) ? [] : edgesOf(part).map((edge) => ({ ...value, [key]: edge })),
  );
}

function isSayable(command: Command): boolean {
  try {
    return encodeCommand(command).length > 0;
  } catch {
    return false;
  }
}

describe('Whatever value of a command is at an edge of what can be said', () => {
  for (const [i, command] of COMMANDS.entries()) {
    it(`${command.kind} breaks nothing, and leaves a state that can be loaded`, () => {
      for (const edge of (edgesOf(command) as Command[]).filter(isSayable)) {
        const driver = new Driver();
        for (const before of COMMANDS.slice(0, i)) assert.ok(driver.run(before)[0]!.ok, before.kind);
        const durable = new FlushedState();
        try {
          for (const commands of [[edge, command], ENDS]) {
            driver.run(...commands);
            durable.take(wholeFlush(driver.stateMachine, driver.index, 1));
            durable.load();
          }
        } catch (cause) {
          throw new Error(JSON.stringify(edge).slice(0, 1000), { cause });
        }
      }
    });
  }
});
