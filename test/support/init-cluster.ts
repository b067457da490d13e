import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { Operator } from '../../lib/client/index.js';
import type { TlsMaterial } from '../../lib/protocol/net/index.js';
import { eventually } from './eventually.js';
import { LoopbackCluster, type Role } from './loopback-cluster.js';
import type { Ending, TepuiProcess } from './tepui-process.js';

export const TIMEOUT_MS = 90_000;

/** What `tepui init --json` prints. */
export interface Initialized {
  readonly changed: boolean;
  readonly masters: readonly string[];
  readonly ca: string;
  readonly fingerprint: string;
  readonly token: string;
  readonly context: string | null;
  readonly join: Readonly<Record<Role, { readonly token: string; readonly command: string }>>;
}

/** A cluster of `tepui init` and `tepui join` on loopback. Each process has a directory named by its id; all share a home directory. */
export class InitCluster extends LoopbackCluster {
  override readonly env: Record<string, string> = {
    TEPUI_TIMEOUT: '30',
    HOME: this.dir,
    XDG_CONFIG_HOME: path.join(this.dir, 'config'),
    XDG_STATE_HOME: path.join(this.dir, 'state'),
  };
  initialized!: Initialized;
  /** With false, agents enforce no limits, so that a test runs the same as root and as any other user. */
  hasDefaultLimits = false;
  private readonly offsets = new Map<string, number>();

  /** Runs a `tepui` command, which finds the cluster through the context that `init` has saved. */
  cli(...args: string[]): Promise<Ending> {
    return this.runCli(args, { cwd: this.dir });
  }

  async json<T>(...args: string[]): Promise<T> {
    const { code, stdout, stderr } = await this.cli(...args, '--json');
    assert.equal(code, 0, stderr);
    return JSON.parse(stdout) as T;
  }

  /** Returns the flags of `init` or `join` that give a process its id, directory and ports, and keep it from starting. */
  async flagsOf(role: Role, id: string, dir: string = id): Promise<string[]> {
    const shared = ['--id', id, '--dir', path.join(this.dir, dir), '--no-start'];
    const limits = this.hasDefaultLimits ? [] : ['--set', 'isolation.enforce=false'];
    if (role === 'agent')
      return [...shared, '--resources', 'cpus:4;mem:4096', '--set', 'listen.http=127.0.0.1:0', ...limits];
    if (!this.offsets.has(id)) this.offsets.set(id, await this.leasePorts(1));
    return [...shared, '--advertise', '127.0.0.1', '--port-offset', String(this.offsets.get(id))];
  }

  async init(...more: string[]): Promise<Initialized> {
    return (this.initialized = await this.json('init', ...(await this.flagsOf('master', 'm1')), ...more));
  }

  async joinArgs(role: Role, id: string, dir: string = id): Promise<string[]> {
    return ['join', role, '--masters', this.address('m1'), ...(await this.flagsOf(role, id, dir))];
  }

  async join(role: Role, id: string, ...more: string[]): Promise<{ readonly changed: boolean }> {
    return this.json(
      ...(await this.joinArgs(role, id)),
      '--token',
      this.initialized.join[role].token,
      ...more,
    );
  }

  override start(role: Role, id: string): TepuiProcess {
    return super.start(role, id, { env: this.env });
  }

  override configOf(role: Role, id: string): string {
    return path.join(this.dir, id, `${role}.yaml`);
  }

  keyFile(role: Role, id: string, name: string): string {
    return path.join(this.dir, id, `${role}-keys`, name);
  }

  material(role: Role, id: string): TlsMaterial {
    const file = (name: string): Buffer => readFileSync(this.keyFile(role, id, name));
    return { cert: file('cert.pem'), key: file('key.pem'), ca: file('ca.pem') };
  }

  address(id: string, port = 5060): string {
    return `127.0.0.1:${port + this.offsets.get(id)!}`;
  }

  /** Returns a client with the admin's token. It trusts the CAs that m1 trusts now. */
  operator(masters: readonly string[] = ['m1']): Operator {
    const { token, ca } = this.initialized;
    return new Operator({
      addresses: masters.map((id) => this.address(id)),
      token,
      tls: { ca: readFileSync(ca, 'utf8') },
      timeoutMs: 30_000,
    });
  }

  async asAdmin<T>(action: (operator: Operator) => Promise<T>): Promise<T> {
    const operator = this.operator();
    return action(operator).finally(() => operator.close());
  }

  async voters(count: number): Promise<void> {
    await this.asAdmin((operator) =>
      eventually(async () => {
        const { members, leader } = await operator.status(5000);
        return (
          leader !== null &&
          members.filter(({ voter, role }) => voter && role !== 'unreachable').length === count
        );
      }, TIMEOUT_MS),
    );
  }

  async agentState(name: string, wanted: string): Promise<void> {
    await this.asAdmin((operator) =>
      eventually(
        async () =>
          (await operator.agents()).items.some((agent) => agent.name === name && agent.state === wanted),
        TIMEOUT_MS,
        `${name} is ${wanted}`,
      ),
    );
  }
}
