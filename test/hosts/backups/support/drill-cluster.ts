import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { parseDocument } from 'yaml';
import { amounts } from '../../../../lib/interfaces/cli/shapes.js';
import type { api } from '../../../../lib/protocol/wire/index.js';
import type { DevClusterOptions } from '../../../support/dev-cluster.js';
import { BackupCluster, until } from './backup-cluster.js';

/** A cluster with one agent, in which a test can inspect drills: the trial restores of `tepui backups verify`. */
export class DrillCluster extends BackupCluster {
  protected override async setUp(options: DevClusterOptions): Promise<void> {
    await super.setUp(options);
    fs.chmodSync(this.dir, 0o755);
  }

  async drill(name: string): Promise<api.DrillStatus> {
    return (await this.status(name)).subjects[0]!.drill!;
  }

  async fails(name: string, output: RegExp): Promise<void> {
    const { exitCode, out, err } = await this.tepui(`backups verify ${name}`);
    assert.match(out + err, output);
    assert.equal(exitCode, 1);
  }

  filesBelow(directory: string): string[] {
    return entriesIn(directory).flatMap((one) => (fs.statSync(one).isFile() ? one : this.filesBelow(one)));
  }

  /** Waits until a drill's command has created the file `waiting`, and returns that drill's scratch volume. */
  waitingVolume(): Promise<string> {
    const volumes = (): string[] => this.scratches().map((one) => path.join(one, '0/files'));
    return until(() => volumes().find((one) => fs.existsSync(path.join(one, 'waiting'))) ?? false);
  }

  /** Kills the agent and its drill's processes, so that the next agent finds only their files, as after a reboot. */
  async killAgentAndDrill(): Promise<void> {
    this.signal('a1', 'SIGSTOP');
    process.kill(-this.drillGroups()[0]!, 'SIGKILL');
    await until(() => this.drillGroups().length === 0).finally(() => this.signal('a1', 'SIGKILL'));
  }

  /** Configures the agent to trust an insecure registry, and restarts it. */
  async trustRegistry(host: string): Promise<void> {
    const file = path.join(this.dir, 'a1/config.yaml');
    const config = parseDocument(fs.readFileSync(file, 'utf8'));
    config.setIn(['containers', 'registries'], [{ host, insecure: true }]);
    fs.writeFileSync(file, String(config));
    const log = path.join(this.dir, 'a1/log.jsonl');
    const { length } = fs.readFileSync(log, 'utf8');
    this.signal('a1', 'SIGKILL');
    await until(() => fs.readFileSync(log, 'utf8').includes('"msg":"registered"', length));
  }

  async freeMemMb(): Promise<number> {
    const { total, used } = (await this.operator.agents()).items[0]!;
    return amounts(total)['mem']! - amounts(used)['mem']!;
  }

  async cleanedUp(): Promise<void> {
    await until(async () => !(await this.succeeds('jobs')).out.includes('drill-'));
    const sandboxes = (): string[] => entriesIn(path.join(this.dir, 'a1/tasks')).flatMap(entriesIn);
    assert.notEqual(sandboxes().length, 0);
    await until(() => !sandboxes().some((one) => one.includes('/drill-')));
    await until(() => this.scratches().length + this.drillGroups().length === 0);
  }

  private scratches(): string[] {
    return entriesIn(path.join(this.dir, 'a1/meta/drills'));
  }

  /** Returns the process group of each process of this cluster's drills. */
  private drillGroups(): number[] {
    return entriesIn('/proc').flatMap((one) => {
      try {
        const cwd = fs.readlinkSync(`${one}/cwd`);
        if (!cwd.startsWith(`${this.dir}/`) || !cwd.includes('/drill-')) return [];
        return Number(fs.readFileSync(`${one}/stat`, 'utf8').split(') ')[1]!.split(' ')[2]);
      } catch {
        return [];
      }
    });
  }
}

function entriesIn(directory: string): string[] {
  return fs.existsSync(directory) ? fs.readdirSync(directory).map((name) => path.join(directory, name)) : [];
}
