import { setTimeout as pause } from 'node:timers/promises';
import { SeededRandom, below, chance, pick, type Random } from '../../lib/base/primitives/index.js';
import { TepuiError, Tree, type ConnectionOptions } from '../../lib/client/index.js';
import { isDenial } from '../../lib/client/connection/refusals.js';
import type { History, RegisterAction, RegisterResult } from '../history/history.js';
import type { Register } from '../invariants/register.js';

const KEYS = 6;
/**
 * The number of pinned clients of each master. A pinned client uses only that master, whereas a roaming client can use
 * any.
 */
const PINNED_PER_MEMBER = 2;
const ROAMING = 2;
/** A pinned client times out early, because its only master may be dead, and waiting longer would reveal nothing. */
const PINNED_TIMEOUT_MS = 2000;
const ROAMING_TIMEOUT_MS = 8000;
/**
 * The mean pause between a client's operations. It is short enough to reveal every outage, and long enough that the
 * history can be checked in seconds.
 */
const PAUSE_MS = 12;
const SETUP_LIMIT_MS = 20_000;

interface Client {
  readonly name: string;
  readonly tree: Tree;
  readonly random: Random;
  /** The version that this client last saw, by key. */
  readonly seen: Map<string, number>;
}

/**
 * The workload `registers`: closed-loop gRPC clients that read, write and compare-and-set a few znodes, and never write
 * the same value twice. Some clients are pinned to one master, so that the answers of a partitioned master are checked
 * too.
 */
export class Registers {
  readonly keys: readonly string[];
  /** The value and version of each key before the first operation of the history. */
  readonly initial: Map<string, Register> = new Map();
  private readonly root: string;
  private readonly slowdown: number;
  private readonly history: History;
  private readonly clients: readonly Client[];
  private loops: Promise<void>[] = [];
  private stopped = false;
  private lastValue = 0;

  constructor(
    connection: ConnectionOptions,
    history: History,
    random: SeededRandom,
    { root = '/chaos', slowdown = 1 } = {},
  ) {
    const { addresses } = connection;
    this.root = root;
    this.slowdown = slowdown;
    this.keys = Array.from({ length: KEYS }, (_, i) => `${root}/k${i}`);
    this.history = history;
    const pinned = Array.from({ length: PINNED_PER_MEMBER * addresses.length }, (_, i) => {
      const member = i % addresses.length;
      return { name: `pinned-${member + 1}-${i}`, addresses: [addresses[member]!] };
    });
    const roaming = Array.from({ length: ROAMING }, (_, i) => ({ name: `roaming-${i}`, addresses }));
    this.clients = [...pinned, ...roaming].map((client) => ({
      name: client.name,
      tree: new Tree({
        ...connection,
        addresses: client.addresses,
        callTimeoutMs: client.addresses.length === 1 ? PINNED_TIMEOUT_MS : ROAMING_TIMEOUT_MS,
      }),
      random: random.split(),
      seen: new Map(),
    }));
  }

  async start(): Promise<void> {
    await this.setUp();
    this.loops = this.clients.map((client) => this.loop(client));
  }

  /** Stops the clients. Resolves when every pending operation has been answered or given up. */
  async stop(): Promise<void> {
    this.stopped = true;
    await Promise.all(this.loops);
  }

  /**
   * Reads every key once through each client. The reads are recorded in the history, so that the checker also notices a
   * lost final write.
   */
  async readAll(): Promise<void> {
    await Promise.all(
      this.clients.map(async (client) => {
        for (const key of this.keys) await this.run(client, key, { f: 'read' });
      }),
    );
  }

  /** Deletes the registers and their parent. */
  async remove(): Promise<void> {
    await this.stop();
    if (this.initial.size === 0) return;
    for (const path of [...this.keys, this.root]) await this.clients.at(-1)!.tree.delete(path);
  }

  async close(): Promise<void> {
    this.stopped = true;
    await Promise.all(this.clients.map(({ tree }) => tree.close()));
  }

  private async setUp(): Promise<void> {
    const tree = this.clients.at(-1)!.tree;
    const untilMs = performance.now() + SETUP_LIMIT_MS;
    for (const path of [this.root, ...this.keys]) {
      while (!(await created(tree, path))) {
        if (performance.now() > untilMs)
          throw new Error(`${path} could not be created in ${SETUP_LIMIT_MS} ms`);
      }
    }
    for (const key of this.keys) {
      const { data, stat } = await tree.get(key);
      this.initial.set(key, { value: text(data), version: stat.version });
    }
  }

  private async loop(client: Client): Promise<void> {
    while (!this.stopped) {
      const key = pick(client.random, this.keys);
      await this.run(client, key, this.choose(client, key));
      await pause(below(client.random, 2 * PAUSE_MS) * this.slowdown);
    }
  }

  private choose({ name, random, seen }: Client, key: string): RegisterAction {
    const expected = seen.get(key);
    if (expected === undefined || chance(random, 0.5)) return { f: 'read' };
    const value = `${name}:${++this.lastValue}`;
    return chance(random, 0.2) ? { f: 'write', value } : { f: 'cas', value, expected };
  }

  private async run(client: Client, key: string, action: RegisterAction): Promise<void> {
    const { history } = this;
    const id = history.nextId();
    history.add({ type: 'invoke', id, process: client.name, key, ...action });
    try {
      const result = await perform(client.tree, key, action);
      history.add({ type: 'ok', id, ...result });
      client.seen.set(key, result.version);
    } catch (error) {
      const { code, certainty } =
        error instanceof TepuiError ? error : new TepuiError('INTERNAL', String(error));
      history.add({ type: certainty === 'not-done' ? 'fail' : 'info', id, code });
      client.seen.delete(key);
    }
  }
}

async function perform(tree: Tree, key: string, action: RegisterAction): Promise<RegisterResult> {
  if (action.f === 'read') {
    const { data, stat, index } = await tree.get(key);
    return { value: text(data), version: stat.version, index };
  }
  const expected = action.f === 'cas' ? action.expected : -1;
  const { stat, index } = await tree.set(key, Buffer.from(action.value), expected);
  return { value: action.value, version: stat.version, index };
}

async function created(tree: Tree, path: string): Promise<boolean> {
  return tree.create(path).then(
    () => true,
    (error: unknown) => {
      if (error instanceof TepuiError && isDenial(error)) throw error;
      return error instanceof TepuiError && error.code === 'NODE_EXISTS';
    },
  );
}

function text(data: Uint8Array): string {
  return Buffer.from(data).toString();
}
