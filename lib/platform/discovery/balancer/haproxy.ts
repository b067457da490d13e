import { spawn, type ChildProcess } from 'node:child_process';
import { createHash } from 'node:crypto';
import { closeSync } from 'node:fs';
import { readdir, readFile, rename, rm } from 'node:fs/promises';
import { connect } from 'node:net';
import { availableParallelism } from 'node:os';
import path from 'node:path';
import type { Readable } from 'node:stream';
import { text as readAll } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { TepuiError, index } from '../../../base/primitives/index.js';
import { ToolError, haproxyUser, raiseSession, runTool } from '../../../base/tools/index.js';
import { lockAgainstAgeing } from './ageing.js';
import { mayBindForeignAddresses } from './client-address.js';
import { CERTIFICATE_LIST, listenersIn, REPLACED, type HaproxyListener } from './haproxy-config.js';
import { argumentsOf, processIdentity, isProcessAlive, type BalancerProcessId } from './process-identity.js';
import { HOSTS_PER_LINE, quoted } from './syntax.js';
import { openLogPipe } from './traffic/log-pipe.js';
import {
  asHaproxyUser,
  environmentWithoutSecrets,
  shareDirectory,
  workingDirectory,
  writeForHaproxy,
} from './unprivileged.js';

export interface HaproxyOptions {
  readonly program: string;
  /** HAProxy's private directory, for its configuration and sockets. */
  readonly directory: string;
  /** More configuration files, read after the generated one. */
  readonly includes: readonly string[];
  readonly onOutput: (text: string) => void;
}

/** A script that runs its arguments in the background and exits, which orphans the process. It writes the pid to descriptor 3. */
const START_ORPHAN = '"$0" "$@" 3>&- & echo $! >&3';
const START_LIMIT_MS = 30_000;
const POLL_MS = 20;
/** The exit code of `setpriv` if the program does not exist. */
const NOT_FOUND = '127';
const COMMAND_LIMIT_MS = 10_000;
/** The most replaced workers that may stay. Each takes memory, and lives for as long as one of its connections does. */
export const MOST_OLD_WORKERS = 16;
/** The most threads of a worker, which by default has one of 256 KB per core. An included file can override this. */
const MOST_THREADS = 8;
const THREAD_LIMIT = availableParallelism() > MOST_THREADS ? `\nglobal\n  nbthread ${MOST_THREADS}\n` : '';

/** One HAProxy in master-worker mode. A reload starts a new worker, and the old ones finish their connections. */
export class Haproxy {
  readonly file: string;
  private readonly options: HaproxyOptions;
  private readonly socket: string;
  private child: ChildProcess | null = null;
  /**
   * The descriptor of a lock that keeps systemd from deleting old files in HAProxy's directory. HAProxy inherits it, since
   * HAProxy may outlive this process.
   */
  private lockFd: number | undefined;
  private adopted: {
    readonly master: BalancerProcessId;
    readonly listeners: readonly HaproxyListener[];
  } | null = null;
  /** The HAProxy that this one has replaced to gain transparent sockets. It finishes its connections. */
  private predecessor: BalancerProcessId | null = null;

  constructor(options: HaproxyOptions) {
    this.options = options;
    this.file = path.join(options.directory, 'haproxy.cfg');
    this.socket = path.join(options.directory, 'master.sock');
  }

  get directory(): string {
    return this.options.directory;
  }

  get running(): boolean {
    if (this.adopted !== null) return isProcessAlive(this.adopted.master);
    return this.child !== null && this.child.exitCode === null && this.child.signalCode === null;
  }

  /** The listeners that HAProxy had when this process took it over from a killed `tepui lb`. Empty in any other case. */
  get inheritedListeners(): readonly HaproxyListener[] {
    return this.adopted !== null && this.running ? this.adopted.listeners : [];
  }

  /**
   * Returns the HAProxy master process that answers on this directory's socket. Returns null if that process has exited, or
   * if its command line does not name the socket.
   */
  async findMaster(): Promise<BalancerProcessId | null> {
    const [, pid] = /^(\d+)\s+master\b/m.exec(await this.ask('show proc')) ?? [];
    const master = pid === undefined ? null : processIdentity(Number(pid));
    return master !== null && this.isOwnProcess(master.pid) ? master : null;
  }

  private isOwnProcess(pid: number): boolean {
    return argumentsOf(pid).some((one) => one.startsWith(this.socket));
  }

  /**
   * Takes charge of the HAProxy that `findMaster` found, which runs `config`. Its output went to its old parent, and is
   * lost.
   */
  adopt(master: BalancerProcessId, config: string): void {
    this.adopted = { master, listeners: listenersIn(config) };
  }

  /** Writes the certificates, by host, that the next `load` reads. A running worker keeps its own in memory. */
  async setCertificates(pems: ReadonlyMap<string, string>): Promise<void> {
    const { directory } = this;
    const hostsByPem = new Map<string, Set<string>>();
    for (const [host, pem] of pems) index(hostsByPem, pem, host);
    // Put many hosts on one line, since HAProxy makes a TLS context for each line.
    const lines: string[] = [];
    for (const [pem, [...hosts]] of hostsByPem) {
      const name = `${createHash('sha256').update(pem).digest('hex').slice(0, 32)}.pem`;
      await writeForHaproxy(path.join(directory, name), pem);
      for (let i = 0; i < hosts.length; i += HOSTS_PER_LINE)
        lines.push(`${name} ${hosts.slice(i, i + HOSTS_PER_LINE).join(' ')}\n`);
    }
    await writeForHaproxy(path.join(directory, CERTIFICATE_LIST), lines.join(''));
  }

  /** Deletes the certificates' files, so that private keys are in this directory only while HAProxy loads them. */
  async removeCertificates(): Promise<void> {
    for (const name of await readdir(this.directory))
      if (name.endsWith('.pem')) await rm(path.join(this.directory, name));
  }

  /** Returns why HAProxy cannot load a certificate, such as a short key, or null if it can. Calls must not overlap. */
  async certificateFault(pem: string): Promise<string | null> {
    const [file, config] = [path.join(this.directory, 'trial.crt'), path.join(this.directory, 'trial.cfg')];
    await writeForHaproxy(file, pem);
    await writeForHaproxy(config, `frontend trial\n  bind unix@/dev/null ssl crt ${quoted(file)}\n`);
    try {
      await this.check(['-f', config]);
      return null;
    } catch (error) {
      if (!(error instanceof ToolError) || typeof error.code !== 'number') throw error;
      return 'HAProxy cannot load its certificate; OpenSSL refuses short keys and SHA-1 signatures';
    } finally {
      await rm(file, { force: true });
    }
  }

  /**
   * Checks the configuration with `haproxy -c`, and then starts or reloads HAProxy with it. On failure, rejects with CONFIG
   * and leaves the old configuration in force. `isTransparent` says that it connects from clients' addresses.
   */
  async load(config: string, isTransparent = false): Promise<void> {
    const { program } = this.options;
    const includes = await Promise.all(this.options.includes.map((file, i) => this.readableCopy(file, i)));
    const files = (first: string): string[] => [first, ...includes].flatMap((file) => ['-f', file]);
    this.lockFd ??= lockAgainstAgeing(this.directory);
    await writeForHaproxy(`${this.file}.new`, config + THREAD_LIMIT);
    await this.check(files(`${this.file}.new`)).catch((error: unknown) => {
      throw refusalOf(program, error as NodeJS.ErrnoException & { stderr?: string });
    });
    await rename(`${this.file}.new`, this.file);
    const before = this.running ? await this.workers() : [];
    if (this.running) await this.command(`enable server ${REPLACED}`).catch(() => {});
    // A reload cannot add a capability, so a second HAProxy starts on the same ports.
    if (
      isTransparent &&
      this.adopted !== null &&
      this.running &&
      !mayBindForeignAddresses(this.adopted.master.pid)
    )
      [this.predecessor, this.adopted] = [this.adopted.master, null];
    const argv = [program, '-W', '-S', `${this.socket},mode,600`, ...files(this.file)];
    if (this.running) this.signal('SIGUSR2');
    else await this.start(asHaproxyUser(argv, isTransparent));
    for (let waitedMs = 0; this.running && waitedMs < START_LIMIT_MS; waitedMs += POLL_MS) {
      if ((await this.workers()).some((pid) => !before.includes(pid))) return this.endOldestWorkers();
      await delay(POLL_MS);
    }
    throw new TepuiError(
      'CONFIG',
      'HAProxy did not start with the new configuration; its own output says why',
    );
  }

  /** Copies an included file for HAProxy's user. If the file cannot be read, HAProxy gets the original, and reports why. */
  private async readableCopy(file: string, position: number): Promise<string> {
    const content = haproxyUser() && (await readFile(file).catch(() => undefined));
    if (content === undefined) return file;
    const copy = path.join(this.directory, `include-${position}-${path.basename(file)}`);
    await writeForHaproxy(copy, content);
    return copy;
  }

  /** Runs `haproxy -c` as HAProxy's user, which shows whether that user can read all files. */
  private async check(args: readonly string[]): Promise<void> {
    await shareDirectory(this.directory);
    const [file, ...rest] = asHaproxyUser([this.options.program, '-c', ...args]);
    await runTool(file!, rest, { cwd: workingDirectory(), env: { PATH: process.env['PATH'] } });
  }

  private async endOldestWorkers(): Promise<void> {
    this.signalPredecessor('SIGUSR1');
    const listing = await this.ask('show proc').catch(() => '');
    const byAge = [...listing.matchAll(/^(\d+)\s+worker\s+(\d+)/gm)]
      .map(([, pid, reloads]) => ({ pid: Number(pid), reloads: Number(reloads) }))
      .sort((a, b) => a.reloads - b.reloads);
    // Root must not signal whatever pid an unprivileged HAProxy names.
    for (const { pid } of byAge.slice(1 + MOST_OLD_WORKERS))
      if (haproxyUser() === undefined || this.isOwnProcess(pid)) signalIfAlive(pid, 'SIGTERM');
  }

  /** The pids of the workers, the current one first; none while HAProxy starts or reloads. */
  async workers(): Promise<string[]> {
    const listing = await this.ask('show proc').catch(() => '');
    return [...listing.matchAll(/^(\d+)\s+worker\b/gm)].map(([, pid]) => pid!);
  }

  /** Runs a command of HAProxy's runtime API in the current worker, and resolves with its answer. */
  async command(line: string): Promise<string> {
    return (await this.ask(`@1 ${line}`)).trim();
  }

  /**
   * Closes the connections to the servers at these IP addresses. A replaced worker takes no command that names a
   * server, so its sessions are closed one by one.
   */
  async closeConnectionsTo(addresses: ReadonlySet<string>): Promise<void> {
    for (const [i, pid] of (await this.workers()).entries()) {
      const listing = await this.ask(`@!${pid} show sess`);
      const commands = [...listing.matchAll(/^(0x\w+): .* be=(\S+) srv=((\S+):\d+) /gm)]
        .filter((match) => addresses.has(match[4]!))
        .map(([, id, backend, server]) =>
          i === 0 ? `sessions server ${backend}/${server}` : `session ${id}`,
        );
      for (const command of new Set(commands)) await this.ask(`@!${pid} shutdown ${command}`);
    }
  }

  /** Stops HAProxy: it accepts no new connections, and open ones get `graceMs` to end. */
  async stop(graceMs: number): Promise<void> {
    if (this.lockFd !== undefined) closeSync(this.lockFd);
    this.lockFd = undefined;
    const signalAll = (signal: NodeJS.Signals): void => {
      this.signal(signal);
      this.signalPredecessor(signal);
    };
    signalAll('SIGUSR1');
    const timer = setTimeout(() => signalAll('SIGTERM'), graceMs);
    while (this.running || (this.predecessor !== null && isProcessAlive(this.predecessor)))
      await delay(POLL_MS);
    clearTimeout(timer);
  }

  private signalPredecessor(signal: NodeJS.Signals): void {
    if (this.predecessor !== null && isProcessAlive(this.predecessor))
      signalIfAlive(this.predecessor.pid, signal);
  }

  private signal(signal: NodeJS.Signals): void {
    if (this.adopted === null) this.child?.kill(signal);
    else if (this.running) signalIfAlive(this.adopted.master.pid, signal);
  }

  /**
   * Starts HAProxy out of reach of SIGINT and SIGTERM, which make it drop its connections. It gets its own process group,
   * which Ctrl-C does not reach. On Linux it is no descendant of this process either, since an agent that stops a task
   * sends SIGTERM to all descendants.
   */
  private async start([program = '', ...args]: readonly string[]): Promise<void> {
    const { onOutput } = this.options;
    const options = { detached: true, cwd: workingDirectory(), env: environmentWithoutSecrets() };
    const isOrphan = processIdentity(process.pid) !== null;
    const log = openLogPipe(this.directory);
    const child = isOrphan
      ? spawn('/bin/sh', ['-c', START_ORPHAN, program, ...args], {
          stdio: ['ignore', log ?? 'pipe', 'pipe', 'pipe', this.lockFd],
          ...options,
        })
      : spawn(program, args, { stdio: ['ignore', log ?? 'pipe', 'pipe'], ...options });
    if (log !== undefined) closeSync(log);
    for (const output of [child.stdout, child.stderr]) output?.setEncoding('utf8').on('data', onOutput);
    child.on('error', (error) => onOutput(`${error.message}\n`));
    const master = isOrphan ? processIdentity(Number(await readAll(child.stdio[3] as Readable))) : null;
    if (master !== null) raiseSession(master.pid);
    this.child = isOrphan ? null : child;
    this.adopted = master && { master, listeners: [] };
  }

  private async ask(line: string): Promise<string> {
    const socket = connect({ path: this.socket, signal: AbortSignal.timeout(COMMAND_LIMIT_MS) }).setEncoding(
      'utf8',
    );
    socket.end(`${line}\n`);
    let answer = '';
    for await (const text of socket) answer += text as string;
    return answer;
  }
}

export function signalIfAlive(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

function refusalOf(program: string, error: NodeJS.ErrnoException & { stderr?: string }): TepuiError {
  const user = haproxyUser();
  if (error.code === 'ENOENT' && user !== undefined)
    return new TepuiError('CONFIG', 'root needs setpriv to run HAProxy as another user; install util-linux');
  if (error.code === 'ENOENT' || String(error.code) === NOT_FOUND) {
    return new TepuiError(
      'CONFIG',
      `${program} was not found; install HAProxy 2.6 or later, or name it with --haproxy`,
    );
  }
  const cause = error.stderr?.trim() || error.message;
  const remedy =
    user && /permission denied|unable to|cannot open|opening file|failed to open/i.test(cause)
      ? `; HAProxy runs as uid ${user.uid}, who must be able to read its program and files`
      : '';
  return new TepuiError('CONFIG', `HAProxy refuses the configuration: ${cause}${remedy}`);
}
