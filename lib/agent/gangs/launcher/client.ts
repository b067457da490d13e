import { once } from 'node:events';
import fs from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import tls from 'node:tls';
import { TLS_OPTIONS, forward, frames, send, write, type RankLink, type RankRequest } from './channel.js';

/** How long rank 0 tries to connect to a rank, which may start later or be delayed by a restart of its agent. */
const TIMEOUT_MS = 300_000;
const ATTEMPT_MS = 20_000;
const RETRY_MS = 250;

/** Runs a command in another rank, given the arguments that `mpirun` passes to `ssh`. Resolves with its exit code. */
export async function launch(links: readonly RankLink[], args: readonly string[]): Promise<number> {
  // Skip leading options, such as the -x that Hydra passes.
  const [name, ...words] = args.slice(
    Math.max(
      0,
      args.findIndex((word) => !word.startsWith('-')),
    ),
  );
  if (name === undefined || words.length === 0) throw new Error('usage: $TEPUI_MPI_LAUNCHER HOST COMMAND...');
  const link = links.find((one) => one.name === name);
  if (link === undefined)
    throw new Error(`${name} is no other rank of this gang; use a name in $TEPUI_MPI_HOSTFILE`);
  const socket = await connect(link);
  const request: RankRequest = {
    command: words.join(' '),
    directory: process.cwd(),
    sandbox: fs.realpathSync(process.env['MESOS_SANDBOX'] ?? '/'),
    launcher: process.env['TEPUI_MPI_LAUNCHER'] ?? '',
  };
  await send(socket, 'request', JSON.stringify(request));
  void forward(process.stdin, socket, 'stdin');
  for await (const { kind, data } of frames(socket)) {
    if (kind === 'exit') return Number(data.toString());
    await write(kind === 'stdout' ? process.stdout : process.stderr, data);
  }
  throw new Error(`${name} closed the connection before the command had exited`);
}

async function connect({ name, address, port, secret }: RankLink): Promise<tls.TLSSocket> {
  const startMs = performance.now();
  for (;;) {
    const socket = tls.connect({
      ...TLS_OPTIONS,
      host: address,
      port,
      pskCallback: () => ({ psk: Buffer.from(secret, 'hex'), identity: 'rank0' }),
      checkServerIdentity: () => undefined,
    });
    try {
      await once(socket, 'secureConnect', { signal: AbortSignal.timeout(ATTEMPT_MS) });
      return socket.setKeepAlive(true, ATTEMPT_MS);
    } catch (cause) {
      socket.destroy();
      const { code = '' } = cause as NodeJS.ErrnoException;
      const where = `${name} at ${address} port ${port}`;
      if (code.startsWith('ERR_SSL_') || code === 'EPROTO')
        throw new Error(`${where} refused the credential, which is for another job or attempt`, { cause });
      if (performance.now() - startMs > TIMEOUT_MS)
        throw new Error(`${where} cannot be reached (${code}); see its stderr and the hosts' firewalls`, {
          cause,
        });
      await sleep(RETRY_MS);
    }
  }
}
