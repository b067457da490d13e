import { processIo } from '../../lib/interfaces/cli/io.js';
import { main } from '../../lib/interfaces/cli/program/index.js';
import type { Operator } from '../../lib/client/index.js';
import { diagnosticsService, type api } from '../../lib/protocol/wire/index.js';
import type { SecuredCluster } from '../unit/protocol/auth/support/secured-cluster.js';
import type { Ending } from './tepui-process.js';

const io = processIo();

export const SMALL_SERVICE = { cpus: 0.01, mem: 32, update: { stableFor: 0.1, watchFor: 0 }, stopGrace: 0.1 };

/** Fetches all pages of a log search, and returns their lines, oldest first. */
export async function searchAll(
  operator: Operator,
  query: Partial<api.SearchLogsRequest>,
): Promise<{ texts: string[]; gaps: api.LogGap[] }> {
  const pages: api.SearchLogsReply[] = [];
  do
    pages.push(
      await operator.invoke(
        diagnosticsService.methods.searchLogs,
        { ...query, cursor: pages.at(-1)?.next ?? '' },
        60_000,
        60_000,
      ),
    );
  while (pages.at(-1)!.next !== '');
  if (query.backward === true) pages.reverse();
  return {
    texts: pages.flatMap(({ lines }) => lines.map(({ text }) => text)),
    gaps: pages.flatMap(({ gaps }) => gaps),
  };
}

export function cliEnv(cluster: SecuredCluster, token: string): Record<string, string> {
  const ca = cluster.write('ca.pem', cluster.ca.cert);
  return { TEPUI_MASTERS: cluster.grpc.join(), TEPUI_TLS_CA: ca, TEPUI_TOKEN: token, TEPUI_TIMEOUT: '60' };
}

/** Runs a CLI command inside the test's process, which is cheaper than starting one. */
export function runCli(cluster: SecuredCluster, token: string, ...args: string[]): Promise<Ending> {
  return run(cliEnv(cluster, token), args, false);
}

export function runCliOnTerminal(cluster: SecuredCluster, token: string, ...args: string[]): Promise<Ending> {
  return run(cliEnv(cluster, token), args, true);
}

async function run(env: Record<string, string>, args: string[], isTerminal: boolean): Promise<Ending> {
  let [stdout, stderr] = ['', ''];
  const out = (data: string | Uint8Array): void => void (stdout += Buffer.from(data).toString());
  const err = (data: string | Uint8Array): void => void (stderr += Buffer.from(data).toString());
  const terminals = { out: isTerminal, err: isTerminal };
  const code = await main(args, {
    ...io,
    out,
    outBytes: out,
    err,
    errBytes: err,
    env,
    terminals,
  });
  return { code, stdout, stderr };
}

/** Returns a token that may read the workloads and logs in the role `team`, but no agents. */
export async function teamToken(cluster: SecuredCluster, team: string): Promise<string> {
  const actions = ['service.read', 'job.read', 'task.read', 'sandbox.read'];
  await cluster.put({ name: team, rules: [{ actions, roles: [team] }] });
  return cluster.token(team, [team]);
}

export function numbers(first: number, last: number): string[] {
  return Array.from({ length: last - first + 1 }, (_, i) => String(first + i));
}

/** Splits the output of `tepui logs` into lines, without the prefixes that name their tasks. */
export function printedLines(output: string): string[] {
  return output
    .split('\n')
    .slice(0, -1)
    .map((line) => line.replace(/^\S+ +\| /, ''));
}
