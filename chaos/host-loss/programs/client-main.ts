// Calls services by name from inside the cluster, and reports each request to the harness. It is copied into an image
// alone, so it imports only Node's modules.
import { randomInt } from 'node:crypto';
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { Agent, get, type IncomingMessage, type RequestOptions } from 'node:http';
import { connect, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import type { Outcome } from '../evidence.js';

export interface ClientSettings {
  readonly harness: { readonly host: string; readonly port: number };
  readonly services: readonly string[];
  readonly periodMs: number;
  readonly timeoutMs: number;
}

/** What becomes of an idle connection to one host's instance of the first service. */
export type HeldStep = 'open' | 'reset' | 'port-reused';

export type ClientReport = { readonly client: string } & (
  | { readonly route: string; readonly hrtimeNs: string; readonly tookMs: number; readonly outcome: Outcome }
  | { readonly held: HeldStep }
);

const { harness, services, periodMs, timeoutMs } = JSON.parse(process.argv[2]!) as ClientSettings;
const client = process.env['HOST']!;
const channel = connect({ ...harness, noDelay: true });

function report(what: ClientReport): void {
  channel.write(`${JSON.stringify(what)}\n`);
}

/** One look-up and one new connection, without any retry. */
async function call(service: string, options: RequestOptions): Promise<{ server: string; socket: Socket }> {
  const addresses = await lookup(service, { family: 4, all: true });
  const { address: host } = addresses[randomInt(addresses.length)]!;
  const request = get({ host, port: 8080, agent: false, ...options });
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  // From here on, the response reports the errors.
  request.on('error', () => undefined);
  const { socket } = response;
  return { server: await text(response), socket };
}

async function measure(route: string): Promise<void> {
  const fromNs = process.hrtime.bigint();
  const signal = AbortSignal.timeout(timeoutMs);
  const outcome = await call(route, { signal }).then(
    ({ server }) => ({ server }),
    (error: Error) => ({ error: signal.aborted ? 'timed out' : error.message }),
  );
  const tookMs = Math.round(Number(process.hrtime.bigint() - fromNs) / 1e6);
  report({ client, route, hrtimeNs: String(fromNs), tookMs, outcome });
}

async function connectionTo(host: string): Promise<Socket> {
  for (;;) {
    const { server, socket } = await call(services[0]!, { agent: new Agent({ keepAlive: true }) });
    // Without TCP's keep-alive, the client cannot notice by itself that the host is dead.
    if (server.startsWith(`${host}/`)) return socket.setKeepAlive(false);
    socket.destroy();
  }
}

async function holdConnection(host: string): Promise<void> {
  const socket = await connectionTo(host);
  const { localPort } = socket;
  report({ client, held: 'open' });
  await new Promise((resolve) => socket.once('close', resolve));
  report({ client, held: 'reset' });
  await call(services[0]!, { localPort, signal: AbortSignal.timeout(timeoutMs) });
  report({ client, held: 'port-reused' });
}

createInterface({ input: channel }).on('line', (host) => void holdConnection(host).catch(console.error));
for (const service of services) setInterval(() => void measure(service), periodMs);
process.once('SIGTERM', () => process.exit());
