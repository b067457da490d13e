import { connect } from 'node:net';

// Records the TCP options that this process sets, by intercepting calls on Node's socket handles. Node cannot read a
// socket's options back, and the effect of Nagle's algorithm shows only in timing.

type Setter = (this: Handle, on: boolean, ...more: unknown[]) => unknown;

interface Handle {
  setNoDelay: Setter;
  setKeepAlive: Setter;
  getsockname(into: { port?: number }): number;
  getpeername(into: { port?: number }): number;
}

export interface SocketOptions {
  readonly localPort: number;
  readonly remotePort: number;
  readonly noDelay: boolean;
  readonly keepAlive: boolean;
}

export interface SocketOptionsWatch {
  /** Returns the options of this process's open connections that were given any option since the watch began. */
  ofOpenSockets(): SocketOptions[];
  stop(): void;
}

export function watchSocketOptions(): SocketOptionsWatch {
  const sample = connect(1, '127.0.0.1').on('error', () => undefined);
  const handles = Object.getPrototypeOf((sample as unknown as { _handle: Handle })._handle) as Handle;
  sample.destroy();
  const { setNoDelay, setKeepAlive } = handles;
  const told = new Map<Handle, { noDelay: boolean; keepAlive: boolean }>();
  const noting = (option: 'noDelay' | 'keepAlive', set: Setter): Setter =>
    function (on, ...more) {
      told.set(this, { noDelay: false, keepAlive: false, ...told.get(this), [option]: on });
      return set.call(this, on, ...more);
    };
  handles.setNoDelay = noting('noDelay', setNoDelay);
  handles.setKeepAlive = noting('keepAlive', setKeepAlive);
  return {
    ofOpenSockets: () =>
      Array.from(told).flatMap(([handle, options]) => {
        const [local, remote] = [{ port: 0 }, { port: 0 }];
        if (handle.getsockname(local) !== 0 || handle.getpeername(remote) !== 0) return [];
        return [{ localPort: local.port, remotePort: remote.port, ...options }];
      }),
    stop: () => void Object.assign(handles, { setNoDelay, setKeepAlive }),
  };
}
