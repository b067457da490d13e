// How a command reaches the cluster that this host belongs to, whichever context is the current one.
import { setTimeout as pause } from 'node:timers/promises';
import { HOST_PRINCIPAL_PREFIX } from '../../../protocol/auth/index.js';
import { DAY_MS, TepuiError, formatDuration } from '../../../base/primitives/index.js';
import {
  Context,
  printable,
  read,
  readContexts,
  tokenOptions,
  withOperator,
  type CliIo,
} from '../../../interfaces/cli/index.js';
import type { Operator, TlsOptions } from '../../../client/index.js';
import { isRepeatable } from '../../../client/internal/index.js';
import { listenOf, type MasterConfig } from '../../node/config/index.js';
import { keysDirOf, mastersKnownTo } from '../../node/index.js';
import { CertificateAuthority, KeyFile, newKeyPair } from '../../../cluster/pki/index.js';
import type { LifecycleFlags, LocalProcess } from './local-host.js';

/** It outlasts the move of large volumes. The key never leaves this process. */
const CERTIFICATE_MS = 7 * DAY_MS;
const DEFAULT_WAIT_MS = 30 * 60_000;
const POLL_MS = 1000;

export class HostContext extends Context<LifecycleFlags> {
  readonly processes: readonly LocalProcess[];
  private readonly hostTls: TlsOptions | null;

  constructor(io: CliIo, flags: LifecycleFlags, processes: readonly LocalProcess[], tls: TlsOptions | null) {
    // Requests must outlast the elections that other hosts cause.
    super({ ...io, env: { TEPUI_TIMEOUT: '20', ...io.env } }, flags);
    this.processes = processes;
    this.hostTls = tls;
  }

  override get tls(): TlsOptions | null {
    return this.hostTls;
  }

  get waitMs(): number {
    return this.flags.wait ?? DEFAULT_WAIT_MS;
  }

  /** For the steps of other commands, which print their progress as their result. */
  forProgress(): HostContext {
    const io = { ...this.io, out: (text: string): void => this.io.err(text) };
    return new HostContext(io, { ...this.flags, json: false }, this.processes, this.hostTls);
  }

  withProcesses(processes: readonly LocalProcess[]): HostContext {
    return new HostContext(this.io, this.flags, processes, this.hostTls);
  }

  idOf(role: LocalProcess['role']): string | undefined {
    return this.processes.find((one) => one.role === role)?.config.id;
  }

  /** Progress goes to standard error, also with --json. */
  note(text: string): void {
    this.io.err(`tepui: ${printable(text)}\n`);
  }

  /** Polls until `findObstacles` finds none, and prints each new one. An outage of the masters is an obstacle too. */
  async waitUntilClear(findObstacles: () => Promise<readonly string[]>, consequence: string): Promise<void> {
    const startMs = performance.now();
    for (let shown: readonly string[] = []; ; await pause(POLL_MS)) {
      const obstacles = await findObstacles().catch((error: unknown) => {
        if (error instanceof TepuiError && isRepeatable(error)) return [error.message];
        throw error;
      });
      if (obstacles.length === 0) return;
      const elapsedMs = performance.now() - startMs;
      if (elapsedMs >= this.waitMs)
        throw new TepuiError(
          'HOST_BLOCKED',
          `gave up after ${formatDuration(Math.round(elapsedMs / 1000) * 1000)}: ${printable(obstacles.join('; '))}. ${consequence}`,
        );
      for (const one of obstacles) if (!shown.includes(one)) this.note(`waiting: ${one}`);
      shown = obstacles;
    }
  }
}

/** The context has the addresses of all masters, since this host's own is about to stop. */
export async function connect<T>(
  processes: readonly LocalProcess[],
  flags: LifecycleFlags,
  io: CliIo,
  action: (context: HostContext, operator: Operator) => Promise<T>,
): Promise<T> {
  const { tls, token } = await findCredential(processes[0]!, flags, io);
  const contextAt = (addresses: readonly string[]): HostContext => {
    const masters = [...new Set(addresses)].join(',');
    return new HostContext(io, { ...flags, masters, ...(token !== undefined && { token }) }, processes, tls);
  };
  const configured = flags.masters?.split(',') ?? processes.flatMap(masterAddresses);
  const first = contextAt(configured);
  const { members } = await withOperator(first, (operator) => operator.status(first.timeoutMs)).catch(
    explainDenial,
  );
  if (members.length === 0)
    throw new TepuiError(
      'HOST_BLOCKED',
      `no master answers at ${first.flags.masters}: start one, or name another with --masters. If the cluster no longer exists, \`tepui leave --force\` cleans up this host`,
    );
  const context = contextAt([...configured, ...members.flatMap(({ grpc }) => grpc ?? [])]);
  return withOperator(context, (operator) => action(context, operator));
}

/** Reads nothing about the cluster, so the certificate of an agent is enough. Masters that are down are the action's to wait for. */
export async function connectUnattended<T>(
  processes: readonly LocalProcess[],
  flags: LifecycleFlags,
  io: CliIo,
  action: (context: HostContext, operator: Operator) => Promise<T>,
): Promise<T> {
  const { role, config } = processes[0]!;
  const isAgentEnough =
    role === 'agent' && flags.takeOverFrom === undefined && tokenOptions(flags, io).token === undefined;
  const { tls, token } =
    isAgentEnough && config.tls !== undefined
      ? { tls: readOwnCertificate(config.tls), token: undefined }
      : await findCredential(processes[0]!, flags, io);
  const masters = flags.masters ?? [...new Set(processes.flatMap(masterAddresses))].join(',');
  const context = new HostContext(
    io,
    { ...flags, masters, ...(token !== undefined && { token }) },
    processes,
    tls,
  );
  const operator = context.operator();
  return action(context, operator)
    .catch(explainDenial)
    .finally(() => operator.close());
}

function readOwnCertificate({ ca, cert, key }: NonNullable<MasterConfig['tls']>): TlsOptions {
  return { ca: read('tls.ca', ca), cert: read('tls.cert', cert), key: read('tls.key', key) };
}

function explainDenial(cause: unknown): never {
  if (!(cause instanceof TepuiError) || !['UNAUTHENTICATED', 'PERMISSION_DENIED'].includes(cause.code))
    throw cause;
  const remedy =
    'This host needs --token; `tepui tokens create ops --policy admin --ttl 1d` on another host prints one';
  throw new TepuiError(cause.code, `${cause.message}. ${remedy}`, { cause });
}

function masterAddresses({ role, config }: LocalProcess): string[] {
  return role === 'agent' ? mastersKnownTo(config) : [config.advertise.grpc ?? listenOf(config).grpc];
}

/** A given token, or else a certificate from the CA's key, or else the token of a saved context with this cluster's CA. */
async function findCredential(
  { role, config }: LocalProcess,
  flags: LifecycleFlags,
  io: CliIo,
): Promise<{ readonly tls: TlsOptions | null; readonly token?: string | undefined }> {
  if (config.tls === undefined) return { tls: null };
  const ca = read('tls.ca', config.tls.ca);
  if (tokenOptions(flags, io).token !== undefined) return { tls: { ca } };
  if (role === 'master' && config.tls.managed === true)
    return { tls: { ca, ...(await signHostCertificate(config)) } };
  // A CA of the operator's own may serve several clusters.
  const saved = config.tls.managed === true ? [...readContexts(io.env).contexts.values()] : [];
  return { tls: { ca }, token: saved.find((one) => one.ca === ca)?.token };
}

async function signHostCertificate(config: MasterConfig): Promise<{ cert: string; key: string }> {
  const { publicKey, privateKey } = newKeyPair();
  const cert = await new CertificateAuthority(new KeyFile(keysDirOf(config)).read()).issue({
    identity: { kind: 'client', name: HOST_PRINCIPAL_PREFIX + config.id },
    publicKey,
    nowMs: Date.now(),
    lifetimeMs: CERTIFICATE_MS,
  });
  return { cert, key: privateKey };
}
