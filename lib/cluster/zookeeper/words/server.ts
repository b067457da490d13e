import { clientLine } from './clients.js';
import { decimal, mode, version } from './format.js';
import type { WordSource } from './types.js';

export function srvr(source: WordSource): string {
  return `${versionLine(source)}\n${state(source)}`;
}

export function* stat(source: WordSource): Generator<string, void> {
  yield `${versionLine(source)}\nClients:\n`;
  for (const connection of source.connections()) yield `${clientLine(connection, false)}\n`;
  yield `\n${state(source)}`;
}

export function srst({ counters }: WordSource): string {
  counters.reset();
  return 'Server stats reset.\n';
}

/**
 * Answers `isro`. A member that does not serve answers "null", because Java clients use this word to look for a server
 * that accepts writes.
 */
export function isro(source: WordSource): string {
  const now = mode(source);
  if (now === null) return 'null';
  return now === 'read-only' ? 'ro' : 'rw';
}

/** go-zookeeper's FLWSrvr refuses the whole answer if the version has a `+`, as a release has before its commit. */
function versionLine(source: WordSource): string {
  return `Zookeeper version: ${version(source).replace('+', '-')}`;
}

function state(source: WordSource): string {
  const { counters, replica } = source;
  const { latency } = counters;
  const connections = source.connections();
  const lines = [
    `Latency min/avg/max: ${latency.minMs}/${decimal(latency.averageMs)}/${latency.maxMs}`,
    `Received: ${counters.received}`,
    `Sent: ${counters.sent}`,
    `Connections: ${connections.length}`,
    `Outstanding: ${outstanding(source)}`,
    `Zxid: 0x${replica.stateMachine.revision.toString(16)}`,
    `Mode: ${mode(source) ?? 'none'}`,
    `Node count: ${replica.stateMachine.tree.size}`,
  ];
  return lines.map((line) => `${line}\n`).join('');
}

export function outstanding(source: WordSource): number {
  return source.connections().reduce((sum, { traffic }) => sum + traffic.outstanding, 0);
}
