// The messages between an agent and its resolver, as lines of JSON. `hello`, `replace` and `ResolverLaunch` pass between releases, so
// their fields never change. All other messages stay within one release.
import type { Socket } from 'node:net';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { TepuiError, type ErrorCode } from '../../../../base/primitives/index.js';
import type { DnsEndpoint } from '../../../../workloads/dns/index.js';
import type { api } from '../../../../protocol/wire/index.js';
import type { LocalTask, Ranges } from '../../names/view.js';
import type { AgentDnsOptions, ResolverSettings } from '../settings.js';

/** The settings of a resolver process: for `listen.dns` (`host`), the bridge's containers, or the cluster network. */
export type ResolverListener =
  | (AgentDnsOptions & { readonly kind: 'host'; readonly bridgeSubnet: string })
  | (ResolverSettings & { readonly kind: 'bridge'; readonly listen: string; readonly bridgeSubnet: string })
  | (ResolverSettings & {
      readonly kind: 'cluster';
      readonly listen: string;
      /** The host's device that leads to the router. The resolver keeps its nftables reply table, even without an agent. */
      readonly device?: string;
      readonly ranges: Ranges & { readonly range: string };
    });

/**
 * The environment variable with the `ResolverListener` and the release, as JSON. A resolver is replaced when it
 * changes.
 */
export const CONFIG_VARIABLE = 'TEPUI_RESOLVER';

export interface ResolverLaunch {
  readonly program: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

export interface Update {
  readonly op: 'update';
  /** Whether `services` is the full list, so that the resolver drops all others. */
  readonly complete: boolean;
  readonly services: readonly api.DiscoveredService[];
  readonly removed: readonly string[];
  /** Whether the catalogue is too large to copy, so that lookups must ask a master instead of using `services`. */
  readonly isTooLarge: boolean;
  readonly tasks: readonly LocalTask[];
}

export interface ResolverFailure {
  readonly code: ErrorCode;
  readonly message: string;
}

export type ResolverAnswer = { readonly op: 'answer'; readonly name: string } & (
  { readonly endpoints: readonly DnsEndpoint[] | null } | { readonly failure: ResolverFailure }
);

export type ToResolver =
  Update | ResolverAnswer | { readonly op: 'replace'; readonly launch: ResolverLaunch };

export type FromResolver =
  | { readonly op: 'hello'; readonly config: string; readonly listen: string }
  | { readonly op: 'updated'; readonly failure?: ResolverFailure }
  | { readonly op: 'ask'; readonly name: string }
  | {
      readonly op: 'log';
      readonly level: 'warn' | 'error';
      readonly fields: object;
      readonly message: string;
    };

export function resolverFile(
  meta: string,
  kind: ResolverListener['kind'],
  type: 'lock' | 'sock' | 'out',
): string {
  return path.join(meta, `${kind}-resolver.${type}`);
}

export function failureOf(error: unknown): ResolverFailure {
  return { code: error instanceof TepuiError ? error.code : 'INTERNAL', message: (error as Error).message };
}

export function send(socket: Socket, message: ToResolver | FromResolver): void {
  socket.write(`${JSON.stringify(message)}\n`);
}

/** Calls `onMessage` for each line of JSON. A socket error only closes the socket. */
export function receive(
  socket: Socket,
  onMessage: ((message: ToResolver) => void) | ((message: FromResolver) => void),
): void {
  socket.on('error', () => {});
  createInterface({ input: socket })
    .on('error', () => {})
    .on('line', (line) => {
      let message: unknown;
      try {
        message = JSON.parse(line);
      } catch {
        // The other process died in the middle of a line.
        return void socket.destroy();
      }
      onMessage(message as never);
    });
}
