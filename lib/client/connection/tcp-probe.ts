import { connect } from 'node:net';

/**
 * Checks whether `host:port` accepts TCP connections. Calls `done` once, with null or with a short reason for the
 * failure. Returns a function that cancels the probe.
 *
 * The client lets grpc-js dial only an address that has just passed this probe, because grpc-js cannot abort a
 * connection attempt. A dial to a silent host keeps its socket, and the process, alive until the kernel gives up after
 * two minutes. A refused dial is retried without any report.
 */
export function probeTcp(
  address: string,
  timeoutMs: number,
  done: (reason: string | null) => void,
): () => void {
  const separator = address.lastIndexOf(':');
  const host = address.slice(0, separator).replace(/^\[(.*)\]$/, '$1');
  const socket = connect({ host, port: Number(address.slice(separator + 1)) });
  const end = (): void => {
    clearTimeout(timer);
    socket.destroy();
  };
  const timer = setTimeout(() => {
    end();
    done('no answer');
  }, timeoutMs);
  socket.once('connect', () => {
    end();
    done(null);
  });
  socket.on('error', (error: NodeJS.ErrnoException) => {
    end();
    done(reasonOf(error.code ?? error.message));
  });
  return end;
}

/** Returns a short description of a socket error code, such as `refused` for ECONNREFUSED. */
export function reasonOf(code: string): string {
  if (code === 'ECONNREFUSED') return 'refused';
  if (code === 'EHOSTUNREACH' || code === 'ENETUNREACH') return 'no route';
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN') return 'unknown host';
  if (code === 'ECONNRESET') return 'connection reset';
  return code;
}
