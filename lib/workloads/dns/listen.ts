import { TepuiError, type Logger } from '../../base/primitives/index.js';
import { parseAddress } from '../../protocol/net/index.js';
import { hostNameResolver } from './host-names.js';
import { Responder, type ResponderOptions } from './responder.js';
import { DnsServer } from './server.js';

export interface DnsListenerOptions extends Omit<ResponderOptions, 'resolve' | 'onError'> {
  /** The address to listen on, as `host:port`. */
  readonly listen: string;
  readonly logger: Pick<Logger, 'warn' | 'error'>;
}

/** Each kind of failure is logged at most once in this time, because clients could otherwise flood the log. */
const LOG_INTERVAL_MS = 10_000;

/** Starts a DNS listener, and returns a function that stops it. Rejects with PORT_IN_USE or CONFIG. */
export async function listenForDns({ listen, ...options }: DnsListenerOptions): Promise<() => void> {
  const server = dnsServer(options);
  const { host, port } = parseAddress(listen);
  await server.start(host, port);
  return () => server.stop();
}

export function dnsServer({ logger, ...options }: Omit<DnsListenerOptions, 'listen'>): DnsServer {
  return new DnsServer(new Responder({ ...options, resolve: hostNameResolver(), onError: errorLog(logger) }));
}

export function errorLog(logger: Pick<Logger, 'warn' | 'error'>): ResponderOptions['onError'] {
  const kinds = new Map<string, { readonly loggedMs: number; omitted: number }>();
  return (error, name) => {
    const isKnown = error instanceof TepuiError;
    const code = isKnown ? error.code : 'INTERNAL';
    const last = kinds.get(code);
    if (last !== undefined && performance.now() - last.loggedMs < LOG_INTERVAL_MS) return void last.omitted++;
    kinds.set(code, { loggedMs: performance.now(), omitted: 0 });
    const cause = isKnown ? error.message : error instanceof Error ? error.stack : String(error);
    const fields = { query: name, code, error: cause, omitted: last?.omitted ?? 0 };
    logger[isKnown ? 'warn' : 'error'](fields, 'answered a DNS query with SERVFAIL');
  };
}
