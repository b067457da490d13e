import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';

/** The shortest that Nomad allows. */
export const CHECK_SECONDS = 1;
const POLL_MS = 10;
const LIMIT_MS = 60_000;

/** An orchestrator under test. */
export interface Subject {
  /** Submits a service of one instance with the product's own command. The instance finds its port in `$PORT`. */
  apply(name: string, command: readonly [string, ...string[]]): Promise<void>;
  /** Whether the product reports that the instance has passed its HTTP check. */
  isHealthy(name: string): Promise<boolean>;
  remove(name: string): Promise<void>;
}

export interface Round {
  /** From the start of the command until the instance listens, and until it is reported healthy. */
  readonly listeningMs: number;
  readonly healthyMs: number;
  /** From SIGKILL until the next instance listens. */
  readonly replacedMs: number;
}

/** A web server that sends its pid to `reportPort` as soon as it listens. */
function server(reportPort: number): [string, ...string[]] {
  const report = `require('net').connect(${reportPort}, '127.0.0.1').end(String(process.pid))`;
  const script = `require('http').createServer((_, response) => response.end()).listen(process.env.PORT, '127.0.0.1', () => ${report})`;
  return [process.execPath, '-e', script];
}

/** The first round is left out: it warms up. */
export async function measure(subject: Subject, rounds: number): Promise<Round[]> {
  const reports = createServer().listen(0, '127.0.0.1');
  await once(reports, 'listening');
  const nextInstance = async (): Promise<{ pid: number; atMs: number }> => {
    const [socket] = (await once(reports, 'connection', { signal: AbortSignal.timeout(LIMIT_MS) })) as [
      Socket,
    ];
    const atMs = performance.now();
    return { pid: Number(await once(socket, 'data')), atMs };
  };
  const results: Round[] = [];
  try {
    for (let round = 0; round <= rounds; round++) {
      const name = `web-${round}`;
      const startedMs = performance.now();
      const command = server((reports.address() as AddressInfo).port);
      const [first] = await Promise.all([nextInstance(), subject.apply(name, command)]);
      while (!(await subject.isHealthy(name))) {
        if (performance.now() - startedMs > LIMIT_MS) throw new Error(`${name} did not become healthy`);
        await pause(POLL_MS);
      }
      const killedMs = performance.now();
      process.kill(first.pid, 'SIGKILL');
      const replacedMs = (await nextInstance()).atMs - killedMs;
      results.push({ listeningMs: first.atMs - startedMs, healthyMs: killedMs - startedMs, replacedMs });
      await subject.remove(name);
    }
    return results.slice(1);
  } finally {
    reports.close();
  }
}
