// Ports for chaos runs, tests and benchmarks. A port that was only probed can be taken by another process before it is
// used, or while its master is down. So ports come in blocks, and a process owns a block while it listens on that
// block's lock port. The kernel frees the locks of a process that dies.
import { randomInt } from 'node:crypto';
import { createServer, type Server } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';

const BLOCK = 100;
/** `fetch` and browsers refuse some ports, of which 10080 is the highest. */
const LOW = 10_100;
/** Agents offer 31000 to 32000 by default, and from 32768 on the kernel gives ports to outgoing connections. */
const HIGH = 31_000;
/** The lock of the block at LOW. Those of the other blocks follow it. */
const FIRST_LOCK = 32_100;
const WAIT_LIMIT_MS = 120_000;
const RETRY_MS = 250;

/** The blocks that `--port-offset` moves, by their first ports. Each further master has the block after the last one's. */
const ZOOKEEPER_BLOCK = 2100;
const FIRST_MASTER_BLOCK = 5000;
/** The agents of a plan share this many. Under `tepui dev` they begin at the offset. */
export const TASK_PORT_COUNT = 1000;

export interface Lease {
  /** The first port of a range, or a port offset. */
  readonly start: number;
  /** Call it once nothing listens on the ports any more. */
  release(): void;
}

/** The rest of the blocks that `freePorts` took last. */
let unused: number[] = [];

/** Consecutive ports. */
export function leaseRange(count: number): Promise<Lease> {
  return lease(blocks(0, count), rotated);
}

/** A value for `--port-offset` of `tepui dev`, `init` or `join`. Only `dev` has ports for its `agents` there. */
export function leaseOffset(masters: number, agents: number = 0): Promise<Lease> {
  const tasks = blocks(0, agents > 0 ? TASK_PORT_COUNT : 0);
  return lease([...tasks, ZOOKEEPER_BLOCK, ...blocks(FIRST_MASTER_BLOCK, masters * BLOCK)], rotated);
}

/** Consecutive ports that belong to this process until it exits. */
export async function freePorts(count: number): Promise<number[]> {
  if (unused.length < count) {
    const shape = blocks(0, count);
    // From the top, so that these blocks do not break up the room for long ranges.
    const { start } = await lease(shape, (starts) => starts.toReversed());
    unused = sequence(start, shape.length * BLOCK);
  }
  return unused.splice(0, count);
}

/** The first of `freePorts(count)`. */
export async function freePort(count: number = 1): Promise<number> {
  return (await freePorts(count))[0]!;
}

export async function freeAddress(): Promise<string> {
  return `127.0.0.1:${await freePort()}`;
}

/** Takes the blocks at `start + shape[i]`, for the first `start` at which all are free. */
async function lease(shape: readonly number[], order: (starts: number[]) => number[]): Promise<Lease> {
  const lowest = LOW - shape[0]!;
  const starts = blocks(lowest, HIGH - shape.at(-1)! - lowest);
  for (let waitedMs = 0; waitedMs < WAIT_LIMIT_MS; waitedMs += RETRY_MS) {
    for (const start of order(starts)) {
      const locks = await lockAll(shape.map((block) => start + block));
      if (locks !== null) return { start, release: () => closeAll(locks) };
    }
    await pause(RETRY_MS);
  }
  throw new Error(
    `ports ${LOW} to ${HIGH - 1} have had no room for ${shape.length * BLOCK} more for ${WAIT_LIMIT_MS / 1000} s; run fewer clusters at once`,
  );
}

/** Null if a block is locked, or if a program that takes no locks listens in one. */
async function lockAll(firstPorts: readonly number[]): Promise<Server[] | null> {
  const locks = await listenOnAll(firstPorts.map((first) => FIRST_LOCK + (first - LOW) / BLOCK));
  if (locks === null) return null;
  // Only with the locks: a probe occupies its port for a moment.
  for (const first of firstPorts) {
    const probes = await listenOnAll(sequence(first, BLOCK));
    closeAll(probes ?? locks);
    if (probes === null) return null;
  }
  return locks;
}

async function listenOnAll(ports: readonly number[]): Promise<Server[] | null> {
  const servers: Server[] = [];
  for (const port of ports) {
    const server = await listen(port);
    if (server === null) {
      closeAll(servers);
      return null;
    }
    servers.push(server);
  }
  return servers;
}

function listen(port: number): Promise<Server | null> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy());
    server.once('error', (error: NodeJS.ErrnoException) =>
      error.code === 'EADDRINUSE' ? resolve(null) : reject(error),
    );
    server.listen({ port, host: '127.0.0.1', exclusive: true }, () => resolve(server.unref()));
  });
}

/** The ports are free when this returns. */
function closeAll(servers: readonly Server[]): void {
  for (const server of servers) server.close();
}

/** From a random place, so that a new cluster rarely has addresses that a client of the last one still dials. */
function rotated(starts: number[]): number[] {
  const first = randomInt(starts.length);
  return [...starts.slice(first), ...starts.slice(0, first)];
}

/** The first port of each block that `count` ports from `first` on lie in. */
function blocks(first: number, count: number): number[] {
  return Array.from({ length: Math.ceil(count / BLOCK) }, (_, i) => first + i * BLOCK);
}

function sequence(first: number, count: number): number[] {
  return Array.from({ length: count }, (_, i) => first + i);
}
