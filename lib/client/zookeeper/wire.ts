import { connect as connectTcp, type Socket } from 'node:net';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { TepuiError } from '../../base/primitives/index.js';
import {
  CERTIFICATE_REFUSED,
  describeHandshakeFailure,
  masterTlsOptions,
  parseAddress,
} from '../../protocol/net/index.js';
import type { TlsOptions } from '../connection/connection.js';
import { reasonOf } from '../connection/tcp-probe.js';

/** One connection as a stream of bytes. After `destroy`, its listener gets no more calls. */
export interface Wire {
  send(bytes: Uint8Array): void;
  destroy(): void;
}

export interface WireListener {
  /** Called when the connection is established and bytes can be sent. */
  open(): void;
  data(chunk: Buffer): void;
  /**
   * Called once, as the last callback, if the connection fails or is lost. The error is UNREACHABLE or TLS, and has a
   * `reason` field.
   */
  closed(error: TepuiError): void;
}

/** The `reason` of a connection that the server ended without an error. */
export const CLOSED_BY_SERVER = 'closed the connection';

export type ConnectWire = (address: string, listener: WireListener) => Wire;

/**
 * Returns a function that opens a socket to `host:port`. With `tls`, it verifies the server's certificate as that of a
 * master.
 */
export function socketWires(tls: TlsOptions | null): ConnectWire {
  return (address, listener) => new SocketWire(address, tls, listener);
}

class SocketWire implements Wire {
  private readonly socket: Socket;
  private readonly address: string;
  private readonly listener: WireListener;
  /**
   * How far the connection got, which decides how a failure is reported. `host` means that TCP is connected but the TLS
   * handshake is not complete.
   */
  private reached: 'nothing' | 'host' | 'server' = 'nothing';
  private over = false;

  constructor(address: string, tls: TlsOptions | null, listener: WireListener) {
    this.address = address;
    this.listener = listener;
    const { host, port } = parseAddress(address);
    this.socket =
      tls === null
        ? connectTcp({ host, port, noDelay: true })
        : connectTls({ ...masterTlsOptions(host), port, ...tls });
    this.socket.once('connect', () => {
      this.reached = tls === null ? 'server' : 'host';
      this.socket.setNoDelay(true);
      if (tls === null) this.listener.open();
    });
    this.socket.once('secureConnect', () => {
      this.reached = 'server';
      this.listener.open();
    });
    this.socket.on('data', (chunk: Buffer) => {
      if (!this.over) this.listener.data(chunk);
    });
    this.socket.on('error', (error: NodeJS.ErrnoException) => this.end(error));
    this.socket.on('close', () => this.end(null));
  }

  send(bytes: Uint8Array): void {
    this.socket.write(bytes);
  }

  destroy(): void {
    this.over = true;
    this.socket.destroy();
  }

  private end(error: NodeJS.ErrnoException | null): void {
    if (this.over) return;
    this.destroy();
    const reason =
      error === null
        ? CLOSED_BY_SERVER
        : this.reached === 'host'
          ? describeHandshakeFailure(this.socket as TLSSocket, error)
          : reasonOf(error.code ?? error.message);
    const untrusted = reason.startsWith(CERTIFICATE_REFUSED);
    const fields = { reason };
    this.listener.closed(
      new TepuiError(untrusted ? 'TLS' : 'UNREACHABLE', `${this.address} ${reason}`, { fields }),
    );
  }
}
