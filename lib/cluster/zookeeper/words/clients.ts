import { nameOfOp } from '../op-names.js';
import { hex } from './format.js';
import type { ConnectionView, WordSource } from './types.js';

/** The zxid that is shown for a connection without any reply yet: -1 as a 64-bit number. */
const NO_ZXID = 'ffffffffffffffff';

export function* cons(source: WordSource): Generator<string, void> {
  for (const connection of source.connections()) yield `${clientLine(connection, true)}\n`;
  yield '\n';
}

export function crst(source: WordSource): string {
  for (const { traffic } of source.connections()) traffic.reset();
  return 'Connection stats reset.\n';
}

/** Formats one connection as `stat` shows it, or, if `whole` is true, with the details that `cons` adds. */
export function clientLine(connection: ConnectionView, whole: boolean): string {
  const { remote, reading, session, traffic } = connection;
  const { received, sent } = traffic.counters;
  const counts = [`queued=${traffic.outstanding}`, `recved=${received}`, `sent=${sent}`];
  const more = whole && session !== null ? detailsOf(connection, session) : [];
  // Java shows an IPv4 client of an IPv6 socket by its IPv4 address, and parsers expect that.
  return ` /${remote.replace(/^::ffff:(?=\d+\.)/, '')}[${reading ? 1 : 0}](${[...counts, ...more].join(',')})`;
}

function detailsOf({ timeoutMs, openedAtMs, traffic }: ConnectionView, session: string): string[] {
  const { lastAnswer: last, lastOp } = traffic;
  const { latency } = traffic.counters;
  const named = last !== null && last.xid >= 0;
  return [
    `sid=${hex(session)}`,
    `lop=${nameOfOp(lastOp)}`,
    `est=${openedAtMs}`,
    `to=${timeoutMs}`,
    ...(named ? [`lcxid=0x${last.xid.toString(16)}`] : []),
    `lzxid=0x${last === null ? NO_ZXID : last.zxid.toString(16)}`,
    `lresp=${Math.round(last?.atMs ?? 0)}`,
    `llat=${last?.tookMs ?? 0}`,
    `minlat=${latency.minMs}`,
    `avglat=${Math.round(latency.averageMs)}`,
    `maxlat=${latency.maxMs}`,
  ];
}
