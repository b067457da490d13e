import { spawn, type ChildProcessWithoutNullStreams as Child } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import tls from 'node:tls';
import { TLS_OPTIONS, forward, frames, send, write, type RankLink, type RankRequest } from './channel.js';
import { stopLaunched } from './launched.js';
import { Workplace } from './workplace.js';

const HANDSHAKE_MS = 10_000;
const MOST_CONNECTIONS = 256;
/** The exit code that a shell gives for a command that it cannot start. */
const NOT_STARTED = 127;

/** Runs the commands that rank 0 sends as children of this process, so that they belong to this rank's task. */
export async function serve({ address, port, secret }: RankLink): Promise<void> {
  const workplace = new Workplace();
  process.on('exit', () => workplace.remove());
  // Wait for the launched programs. The task ends when this process exits, so they would lose their grace period.
  for (const name of ['SIGTERM', 'SIGINT'] as const)
    process.on(name, () => void stopLaunched().finally(() => process.exit(128 + constants.signals[name])));
  const options = {
    ...TLS_OPTIONS,
    handshakeTimeout: HANDSHAKE_MS,
    pskCallback: () => Buffer.from(secret, 'hex'),
  };
  const server = tls.createServer(options, (socket) => void session(socket, workplace));
  server.maxConnections = MOST_CONNECTIONS;
  server.on('tlsClientError', (_, socket) => socket.destroy());
  try {
    await once(server.listen(port, address), 'listening');
  } catch (error) {
    // Behind NAT, a host does not have the address that it is known by.
    if ((error as NodeJS.ErrnoException).code !== 'EADDRNOTAVAIL') throw error;
    await once(server.listen(port), 'listening');
  }
  await once(server, 'close');
}

/** Serves one connection. As with `ssh`, the command outlives the connection, and only loses its standard streams. */
async function session(socket: tls.TLSSocket, workplace: Workplace): Promise<void> {
  let child: Child | undefined;
  try {
    for await (const { kind, data } of frames(socket)) {
      if (child === undefined) child = start(JSON.parse(data.toString()) as RankRequest, socket, workplace);
      else if (kind !== 'stdin') break;
      else if (data.length === 0) child.stdin.end();
      else await write(child.stdin, data);
    }
  } catch (error) {
    if (child === undefined) process.stderr.write(`tepui MPI launcher: ${String(error)}\n`);
  }
  for (const stream of [socket, child?.stdin, child?.stdout, child?.stderr]) stream?.destroy();
}

function start(request: RankRequest, socket: tls.TLSSocket, workplace: Workplace): Child {
  const child = spawn('/bin/sh', ['-c', workplace.commandFor(request)], workplace.settingFor(request));
  child.stdin.on('error', () => {});
  const output = [forward(child.stdout, socket, 'stdout'), forward(child.stderr, socket, 'stderr')];
  const exit = once(child, 'exit').then(
    ([code, signal]) => (code as number | null) ?? 128 + constants.signals[signal as NodeJS.Signals],
    (error: unknown) => send(socket, 'stderr', `${String(error)}\n`).then(() => NOT_STARTED),
  );
  void Promise.all([exit, ...output]).then(([code]) => send(socket, 'exit', String(code)));
  return child;
}
