import assert from 'node:assert/strict';
import { chmodSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import type { Service } from '../../../lib/client/index.js';
import { DevCluster, type DevClusterOptions } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { extractRelease } from '../upgrade/release.js';

/** Tasks of any user can read it. Under an agent that is root, an installation does not see the host's `/var/tmp`. */
export const SOFTWARE_DIR =
  process.getuid?.() === 0
    ? '/var/cache/tepui-test-software'
    : `/var/tmp/tepui-test-software-${process.env['USER']}`;
export const TIMEOUT_MS = 600_000;

type Instance = Service['instances'][number];

function textOf(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}

/** A dev cluster on which a test uses packages through the CLI. */
export class PackageCluster extends DevCluster {
  /** Each agent has 4 CPUs and 4 GB. */
  protected override async setUp(options: DevClusterOptions): Promise<void> {
    await super.setUp({ respawn: true, ...options });
    // Only root may enter it, as with /root.
    chmodSync(this.dir, 0o700);
    // On a crowded host, the JVMs can keep the masters from electing a leader for some seconds.
    this.env['TEPUI_TIMEOUT'] = '60';
  }

  /** Returns the standard output. If the command fails, the error has the end of every task's output. */
  tepui(...args: readonly string[]): Promise<string> {
    return this.succeed(args);
  }

  /** Like `run`, with a file as the standard input. */
  runWithInput(file: string, name: string, command: string, ...args: readonly string[]): Promise<string> {
    return this.succeed(['catalog', 'run', name, command, '--yes', '--', ...args], {
      before: `exec <'${file}'`,
    });
  }

  private async succeed(args: readonly string[], options: { before?: string } = {}): Promise<string> {
    const { code, stdout, stderr } = await this.runCli(args, options);
    if (code !== 0)
      assert.fail(
        `tepui ${args.join(' ')} exited with ${code}:\n${stdout.slice(-4000)}${stderr}${this.taskOutput()}`,
      );
    return stdout;
  }

  /** Each setting is `KEY=VALUE`. */
  install(name: string, ...settings: readonly string[]): Promise<string> {
    return this.tepui(
      'install',
      name,
      '--software-dir',
      SOFTWARE_DIR,
      ...settings.flatMap((one) => ['--set', one]),
    );
  }

  /** Runs a command of an installed package. */
  run(name: string, command: string, ...args: readonly string[]): Promise<string> {
    return this.tepui('catalog', 'run', name, command, '--', ...args);
  }

  certificate(name: string): Promise<string> {
    return this.run(name, 'certificate');
  }

  async password(name: string): Promise<string> {
    return (await this.run(name, 'password')).trim();
  }

  /** Installs a package as release 0.5.0 has it. */
  installRelease05(name: string, ...settings: readonly string[]): Promise<string> {
    extractRelease('0.5.0', this.dir, `catalog/${name}`);
    return this.install(path.join(this.dir, 'catalog', name), ...settings);
  }

  /** Gives such an installation a password, as the manual says. */
  async turnAuthOn(service: string): Promise<void> {
    const name = service.split('/')[0]!;
    const upgrade = ['upgrade', name, '--from', name, '--software-dir', SOFTWARE_DIR, '--set', 'auth=true'];
    assert.match((await this.runCli(upgrade)).stderr, /auth cannot change in a rolling update/);
    await this.tepui('services', 'stop', service);
    await this.tepui(...upgrade);
    await this.tepui('services', 'start', service);
  }

  /** Runs a shell command in the first instance, and returns all its output, also if it fails. */
  async attempt(service: string, command: string): Promise<string> {
    const { id } = (await this.instances(service))[0]!;
    return this.tepui('exec', id, '--', 'sh', '-c', `${command} 2>&1 || true`);
  }

  async endpoints(name: string): Promise<Record<string, string>> {
    const status = JSON.parse(await this.tepui('catalog', 'status', name, '--json')) as {
      endpoints: Record<string, string>;
    };
    return status.endpoints;
  }

  async instances(service: string): Promise<Instance[]> {
    const { instances } = await this.operator.services.get(service);
    return instances.toSorted((a, b) => (a.ordinal ?? 0) - (b.ordinal ?? 0));
  }

  /** Kills the leader and then, with SIGKILL, one instance. Resolves with it, restarted, once all are ready. */
  async killLeaderAndInstance(service: string, index = 0): Promise<{ before: Instance; after: Instance }> {
    const all = await this.instances(service);
    const before = all[index]!;
    await this.killLeader();
    const pids = this.taskProcesses(before.taskIds[0]);
    assert.notEqual(pids.length, 0, `${before.id} has no process`);
    for (const pid of pids) {
      try {
        process.kill(pid, 'SIGKILL');
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
      }
    }
    let afterIndex = 0;
    const restarted = async (): Promise<Instance | false> => {
      afterIndex = (await this.operator.services.list({ prefix: service, afterIndex })).index;
      const ready = (await this.instances(service)).filter((one) => one.ready);
      const after = ready.find(({ id, restarts }) => id === before.id && restarts > before.restarts);
      return ready.length === all.length && (after ?? false);
    };
    return { before, after: await eventually(restarted, TIMEOUT_MS, `the restart of ${before.id}`) };
  }

  /** Uninstalls with `--volumes`, and waits until the cluster has no task, process, volume or reservation. */
  async uninstallAll(...names: readonly string[]): Promise<void> {
    for (const name of names) await this.tepui('uninstall', name, '--volumes');
    const { operator } = this;
    await eventually(
      async () => (await operator.reservations.list()).length === 0,
      60_000,
      'no reservations',
    );
    await eventually(() => this.taskProcesses().length === 0, 60_000, 'no processes of tasks');
    assert.deepEqual(await operator.volumes.list(), []);
    assert.deepEqual((await operator.services.list()).items, []);
    assert.deepEqual((await operator.jobs.list()).items, []);
  }

  /** Of one task, or of all tasks of this cluster. */
  private taskProcesses(taskId?: string): number[] {
    return readdirSync('/proc')
      .filter((pid) => /^\d+$/.test(pid))
      .filter((pid) => {
        const variables = textOf(`/proc/${pid}/environ`).split('\0');
        const ours = variables.some((one) => one.startsWith(`MESOS_SANDBOX=${this.dir}/`));
        return ours && (taskId === undefined || variables.includes(`TEPUI_TASK_ID=${taskId}`));
      })
      .map(Number);
  }

  private taskOutput(): string {
    const { dir } = this;
    return readdirSync(dir, { recursive: true, encoding: 'utf8' })
      .filter((file) => /\/std(out|err)$/.test(file))
      .map((file) => ({ file, text: textOf(path.join(dir, file)).slice(-2500) }))
      .filter(({ text }) => text !== '')
      .slice(-12)
      .map(({ file, text }) => `\n--- ${file}\n${text}`)
      .join('');
  }
}
