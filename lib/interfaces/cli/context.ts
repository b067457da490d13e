import path from 'node:path';
import { Option, type Command } from 'commander';
import { UNITS, parseQuantity, TepuiError, type ValueUnit } from '../../base/primitives/index.js';
import {
  Operator,
  type ConnectionOptions,
  type ReadConsistency,
  type TlsOptions,
} from '../../client/index.js';
import {
  DEV_MASTERS,
  allowsPlaintextToken,
  checkAddresses,
  followTlsFiles,
} from '../../client/internal/index.js';
import { readCredential, readInput } from '../../base/documents/input/index.js';
import { withColours } from './colours.js';
import { trustedCa } from './context-ca.js';
import { findDevClusters, type AddressKind, type DevRecord } from './dev-clusters.js';
import { CONNECTION_HEADING } from './help/groups.js';
import type { CliIo } from './io.js';
import { clusterAt, currentContext } from './remembered-cluster.js';
import { namedContext, readContexts, writeContexts, type SavedContext } from './saved-contexts.js';
import { addWatchFlag, type WatchFlag } from './watch.js';

/** The ZooKeeper ports of the cluster that `tepui dev` starts. */
export const DEV_SERVERS = '127.0.0.1:2181,127.0.0.1:2182,127.0.0.1:2183';

const ADDRESSES = {
  masters: { variable: 'TEPUI_MASTERS', fallback: DEV_MASTERS },
  servers: { variable: 'TEPUI_ZK_SERVERS', fallback: DEV_SERVERS },
} as const;

export interface TlsFlags {
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
}

/** What every command that talks to masters takes. */
export interface ClientFlags extends TlsFlags, WatchFlag {
  readonly context?: string;
  readonly masters?: string;
  /** `zk` has this instead of `masters`. */
  readonly servers?: string;
  readonly json?: boolean;
  readonly timeout?: string;
  readonly token?: string;
}

export interface ListFlags extends ClientFlags {
  readonly local?: boolean;
}

export function consistencyOf({ local }: ListFlags): { readonly consistency: ReadConsistency } {
  return { consistency: local === true ? 'LOCAL' : 'LINEARIZABLE' };
}

/** The parser of a flag that may be repeated. */
export function collect(value: string, earlier: readonly string[] = []): string[] {
  return [...earlier, value];
}

export function connectionFlag(flags: string, description: string): Option {
  return new Option(flags, description).helpGroup(CONNECTION_HEADING);
}

export function addClientFlags(command: Command): Command {
  command.addOption(
    connectionFlag(
      '--masters <host:port,…>',
      `gRPC addresses of masters [TEPUI_MASTERS] (default: ${DEV_MASTERS})`,
    ),
  );
  return addSharedFlags(addTokenFlag(command));
}

export function addTokenFlag(command: Command): Command {
  return command.addOption(
    connectionFlag('--token <token|@file>', 'your token, or the file that holds it [TEPUI_TOKEN]'),
  );
}

/** The flags of a command that only reads and prints: those of every client, and `--watch`. */
export function addListingFlags(command: Command): Command {
  return addWatchFlag(addClientFlags(command));
}

/** Adds the connection flags that do not depend on the protocol. */
export function addSharedFlags(command: Command): Command {
  command.addOption(
    connectionFlag(
      '--context <context>',
      'a saved context to take addresses, CA and token from [TEPUI_CONTEXT]',
    ),
  );
  command.addOption(
    connectionFlag('--timeout <duration>', 'how long to keep trying [TEPUI_TIMEOUT] (default: 5s)'),
  );
  return addTlsFlags(command).option('--json', 'print JSON');
}

export function addTlsFlags(command: Command): Command {
  return command
    .addOption(
      connectionFlag(
        '--ca <file>',
        'CA certificate (PEM) to verify the masters with; turns TLS on [TEPUI_TLS_CA]',
      ),
    )
    .addOption(connectionFlag('--cert <file>', 'client certificate (PEM) [TEPUI_TLS_CERT]'))
    .addOption(connectionFlag('--key <file>', 'private key (PEM) of the client certificate [TEPUI_TLS_KEY]'));
}

/** A command's way to the cluster: what its flags, the environment and the saved contexts say, in that order. */
export class Context<Flags extends ClientFlags = ClientFlags> {
  readonly io: CliIo;
  readonly flags: Flags;
  readonly env: CliIo['env'];
  private kind: AddressKind = 'masters';
  readonly timeoutMs: number;
  readonly isTimeoutGiven: boolean;
  private devCluster: DevRecord | undefined;

  constructor(io: CliIo, flags: Flags) {
    this.io = io;
    this.flags = flags;
    // The variables may be those of another cluster.
    this.env = flags.context === undefined ? io.env : withoutCluster(io.env);
    const timeout = flags.timeout ?? io.env['TEPUI_TIMEOUT'];
    this.isTimeoutGiven = timeout !== undefined;
    this.timeoutMs = positive('--timeout', timeout ?? '5', UNITS.seconds) * 1000;
  }

  /** Throws USAGE. */
  get tls(): TlsOptions | null {
    return tlsOptions(this.flags, this, trustedCa(this.remembered()));
  }

  /** Throws USAGE. A client certificate takes the place of a saved token. */
  get token(): ReturnType<typeof tokenOptions> {
    const saved = this.tls?.cert === undefined ? this.remembered()?.token : undefined;
    return { ...(saved === undefined ? {} : { token: saved }), ...tokenOptions(this.flags, this) };
  }

  /** Throws USAGE. Not before it is asked for: `zk` has no use for the addresses of masters. */
  get connection(): ConnectionOptions {
    const { tls } = this;
    return {
      addresses: this.addresses('masters'),
      ...(tls === null ? {} : { tls }),
      ...this.token,
    };
  }

  /** From the flag, the variable, the context, the cluster that `findCluster` found, or the defaults. Throws USAGE. */
  addresses(kind: AddressKind): readonly string[] {
    const text =
      this.given(kind) ??
      (this.chosen(kind) ?? this.devCluster)?.[kind].join(',') ??
      ADDRESSES[kind].fallback;
    if (text === '' && this.given(kind) === undefined)
      throw new TepuiError(
        'USAGE',
        'the context has no ZooKeeper addresses: give --servers together with --context NAME, or save them with `tepui context add --servers`',
      );
    if (kind === 'servers') this.checkSameCluster();
    const addresses = text.split(',').map((address) => address.trim());
    asUsage(`--${kind}`, () => checkAddresses(addresses));
    return addresses;
  }

  /** Throws USAGE if TEPUI_MASTERS names one cluster, and the ZooKeeper addresses would be those of another. */
  private checkSameCluster(): void {
    const wanted = this.env['TEPUI_MASTERS'];
    if (!wanted || this.given('servers') !== undefined || this.flags.context || this.env['TEPUI_CONTEXT'])
      return;
    const known = (this.chosen('servers') ?? this.devCluster)?.masters ?? DEV_MASTERS.split(',');
    const plain = (address: string): string => address.trim().replace(/^localhost:/, '127.0.0.1:');
    if (wanted.split(',').some((address) => known.map(plain).includes(plain(address)))) return;
    throw new TepuiError(
      'USAGE',
      `this command uses the ZooKeeper port, whose addresses are not known for TEPUI_MASTERS=${wanted}; give them with --servers or TEPUI_ZK_SERVERS`,
    );
  }

  /** Without addresses, looks for a cluster of `tepui dev` that has a port offset. Call it before connecting. */
  async findCluster(kind: AddressKind): Promise<void> {
    this.kind = kind;
    if (this.devCluster !== undefined) return;
    if (this.given(kind) !== undefined || this.chosen(kind) !== undefined) return;
    const { io } = this;
    const defaults = ADDRESSES[kind].fallback.split(',');
    const found = await findDevClusters({ env: io.env, cwd: path.resolve(), kind, defaults });
    if (found.length > 1) {
      const each = found.map((record) => `--${kind} ${record[kind].join(',')} for ${record.dir}`);
      throw new TepuiError(
        'UNREACHABLE',
        `${found.length} dev clusters run, none on the default ports: give ${each.join(', or ')}`,
      );
    }
    [this.devCluster] = found;
    if (this.devCluster !== undefined && !this.json)
      io.err(`tepui: using the dev cluster in ${this.devCluster.dir}\n`);
  }

  /** The context of `--context`. Without addresses, else that of the variable or the current one. */
  private chosen(kind: AddressKind): SavedContext | undefined {
    const name = this.flags.context ?? (this.env['TEPUI_CONTEXT'] || undefined);
    if (this.flags.context === undefined && this.given(kind) !== undefined) return undefined;
    if (name !== undefined) return namedContext(readContexts(this.env), name);
    return currentContext(this.env);
  }

  /** Whoever gives both addresses and a CA gets nothing that was saved. */
  private remembered(): SavedContext | undefined {
    const { kind, env } = this;
    const chosen = this.chosen(kind);
    if (chosen !== undefined || (this.flags.ca ?? env['TEPUI_TLS_CA']) !== undefined) return chosen;
    const addresses = this.addresses(kind);
    // A dev cluster may have fewer masters than the default addresses name.
    return clusterAt(env, kind, this.given(kind) === undefined ? addresses.slice(0, 1) : addresses);
  }

  /** The saved context, if both the masters' addresses and their CA come from it. */
  get savedCluster(): SavedContext | undefined {
    const chosen = this.given('masters') === undefined ? this.chosen('masters') : undefined;
    return chosen?.ca !== undefined && trustedCa(chosen) === this.tls?.ca ? chosen : undefined;
  }

  get savedRegistry(): string | undefined {
    return this.remembered()?.registry;
  }

  /** Returns the name of the saved context that it has changed, or null if the command uses none. */
  saveRegistry(registry: string | undefined): string | null {
    const used = JSON.stringify(this.remembered());
    const saved = readContexts(this.env);
    const preferred = [
      this.flags.context,
      this.env['TEPUI_CONTEXT'],
      saved.current,
      ...saved.contexts.keys(),
    ];
    const name = preferred.find(
      (one) => one && used !== undefined && JSON.stringify(saved.contexts.get(one)) === used,
    );
    if (!name) return null;
    saved.contexts.set(name, { ...saved.contexts.get(name)!, registry });
    writeContexts(this.env, saved);
    return name;
  }

  given(kind: AddressKind): string | undefined {
    return this.flags[kind] ?? this.env[ADDRESSES[kind].variable];
  }

  get json(): boolean {
    return this.flags.json === true;
  }

  operator(): Operator {
    const options = { ...this.connection, timeoutMs: this.timeoutMs };
    return new Operator(options, this.io.ports(this.connection));
  }

  /** Prints `json` as one line, or `text`. */
  print(json: unknown, text: () => string): void {
    this.io.out(this.json ? `${JSON.stringify(json)}\n` : withColours(this.io, text));
  }
}

function withoutCluster(env: CliIo['env']): CliIo['env'] {
  const ofCluster = /^TEPUI_(?:MASTERS|ZK_SERVERS|TOKEN|TLS_\w+)$/;
  return Object.fromEntries(Object.entries(env).filter(([name]) => !ofCluster.test(name)));
}

/** Runs what a command does and keeps its exit code, by default `EXIT.done`; called from commander's actions. */
export type CommandRunner = <Flags extends ClientFlags>(
  flags: Flags,
  action: (context: Context<Flags>) => Promise<number | void>,
  /** Reports an error in place of the usual message, and returns the exit code. */
  failed?: (io: CliIo, error: unknown) => number,
) => Promise<void>;

/** A flag's value as a number above 0. With a unit, it may have a suffix, as in a spec. Throws USAGE. */
export function positive(flag: string, text: string, unit?: ValueUnit): number {
  const value = parseQuantity(text, unit) ?? Number(text);
  if (Number.isFinite(value) && value > 0) return value;
  const wanted = unit === undefined ? 'a number above 0' : `above 0: ${unit.hint}`;
  throw new TepuiError('USAGE', `${flag} must be ${wanted}, not "${text}"`);
}

/** A flag's value as a whole number, at least `low`. With a unit, it may have a suffix. Throws USAGE. */
export function wholeNumber(flag: string, text: string, low: number, unit?: ValueUnit): number {
  const value = (unit && parseQuantity(text, unit)) ?? Number(text);
  if (text.trim() !== '' && Number.isSafeInteger(value) && value >= low) return value;
  const hint = unit === undefined ? '' : `; give ${unit.hint}`;
  throw new TepuiError('USAGE', `${flag} must be a whole number, at least ${low}, not "${text}"${hint}`);
}

export function tlsOptions(
  flags: TlsFlags,
  { env }: Pick<CliIo, 'env'>,
  savedCa?: string,
): TlsOptions | null {
  const ca = flags.ca ?? env['TEPUI_TLS_CA'];
  const cert = flags.cert ?? env['TEPUI_TLS_CERT'];
  const key = flags.key ?? env['TEPUI_TLS_KEY'];
  if ((cert === undefined) !== (key === undefined)) {
    throw new TepuiError('USAGE', '--cert and --key must be given together');
  }
  const trusted = ca === undefined ? savedCa : read('--ca', ca);
  if (trusted === undefined) {
    if (cert === undefined) return null;
    throw new TepuiError('USAGE', '--cert and --key need --ca too');
  }
  const own =
    cert === undefined || key === undefined ? {} : { cert: read('--cert', cert), key: read('--key', key) };
  return followTlsFiles({ ca, cert, key }, { ca: trusted, ...own });
}

/** Throws USAGE. A file is read again for each call, so that a command that runs for long finds a renewed token. */
export function tokenOptions(
  flags: Pick<ClientFlags, 'token'>,
  { env }: Pick<CliIo, 'env'>,
): Pick<ConnectionOptions, 'token' | 'allowPlaintextToken'> {
  const given = flags.token ?? (env['TEPUI_TOKEN'] || undefined);
  const allowed = allowsPlaintextToken(env) ? { allowPlaintextToken: true } : {};
  if (given === undefined) return allowed;
  return { token: given.startsWith('@') ? () => read('--token', given.slice(1)) : given, ...allowed };
}

/** The value of `--token`, or the content of the file that it names with `@`. Throws USAGE. */
export function tokenText(given: string): string {
  return (given.startsWith('@') ? read('--token', given.slice(1)) : given).trim();
}

/** The password, token, key or certificate in a file that a flag names. Throws USAGE. */
export function read(flag: string, file: string): string {
  return asUsage(flag, () => readCredential(file));
}

/** The exact bytes of `--file`, where `-` is standard input. Throws USAGE. */
export async function readFileFlag(io: CliIo, file: string, maxBytes: number): Promise<Buffer> {
  const bytes =
    file === '-' ? Buffer.from(await io.input(maxBytes)) : asUsage('--file', () => readInput(file, maxBytes));
  if (bytes.length <= maxBytes) return bytes;
  const name = file === '-' ? 'standard input' : file;
  throw new TepuiError('USAGE', `${name} has more than ${maxBytes} bytes, the limit for this value`);
}

/** A refused value of a flag is an error of usage, not of the cluster. */
export function asUsage<T>(flag: string, check: () => T): T {
  try {
    return check();
  } catch (cause) {
    throw new TepuiError('USAGE', `${flag}: ${(cause as Error).message}`, { cause });
  }
}
