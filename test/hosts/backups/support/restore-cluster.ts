import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import type { Readable } from 'node:stream';
import {
  Repository,
  clusterAccess,
  roleAccess,
  type BackupLabels,
} from '../../../../lib/workloads/restic/index.js';
import { restoresService, type api } from '../../../../lib/protocol/wire/index.js';
import type { DevClusterOptions } from '../../../support/dev-cluster.js';
import { eventually } from '../../../support/eventually.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { TIMEOUT_MS } from '../../../support/volume-cluster.js';
import { BackupCluster, PASSWORD } from './backup-cluster.js';

/** A cluster with backups, whose downloads a test can hold up. Its services record which files they start with. */
export class RestoreCluster extends BackupCluster {
  private tools!: string;

  protected override async setUp(options: DevClusterOptions): Promise<void> {
    this.tools = tempDirectory().path;
    const script = [
      '#!/bin/sh',
      `case " $* " in *" restore "*) while [ -e ${this.tools}/hold ]; do : >${this.tools}/held; sleep 0.1; done;; esac`,
      `case " $* " in *" backup "*) while [ -e ${this.tools}/hold-uploads ]; do sleep 0.1; done;; esac`,
      `exec ${this.tools}/real "$@"`,
    ];
    fs.writeFileSync(path.join(this.tools, 'restic'), script.join('\n'), { mode: 0o755 });
    this.useResticIn('/usr/bin');
    const before = process.env['PATH'];
    process.env['PATH'] = `${this.tools}:${before}`;
    await super.setUp(options).finally(() => (process.env['PATH'] = before));
    await this.succeeds(`${this.configureLine()} --schedule @yearly`);
  }

  async backUp(name: string): Promise<void> {
    await this.succeeds(`backups run ${name}`);
  }

  useResticIn(directory: string): void {
    fs.symlinkSync(path.join(directory, 'restic'), path.join(this.tools, 'next'));
    fs.renameSync(path.join(this.tools, 'next'), path.join(this.tools, 'real'));
  }

  /** Begins a restore, and resolves when an agent has listed the backup and is about to write its files. */
  async halfway(args: string): Promise<void> {
    fs.rmSync(path.join(this.tools, 'held'), { force: true });
    this.holdDownloads();
    await this.succeeds(`backups restore ${args} --yes --detach`);
    await eventually(() => fs.existsSync(path.join(this.tools, 'held')), TIMEOUT_MS);
  }

  holdDownloads(): void {
    fs.writeFileSync(path.join(this.tools, 'hold'), '');
  }

  holdUploads(): void {
    fs.writeFileSync(path.join(this.tools, 'hold-uploads'), '');
  }

  proceed(): void {
    for (const name of ['hold', 'hold-uploads']) fs.rmSync(path.join(this.tools, name), { force: true });
  }

  ended(name: string): Promise<api.RestoreStatus> {
    return eventually(async () => {
      const { restores } = await this.operator.invoke(restoresService.methods.listRestores, { name });
      assert.match(restores[0]!.state, /done|failed|cancelled/);
      return restores[0]!;
    }, 2 * TIMEOUT_MS);
  }

  /** Returns a command that records the content of the file `state` in each volume when it starts. */
  recorder(service: string, paths = ['data']): string {
    const states = paths.map((one) => `$(cat ${one}/state || echo none)`).join(' ');
    return `echo $$ >${paths[0]}/pid; echo ${states} >>${this.journal(service)}; exec sleep 9999`;
  }

  /** Asserts the `state` files that the service's instances have started with since the last call. */
  async expectStarts(service: string, ...states: string[]): Promise<void> {
    const file = this.journal(service);
    const read = (): string[] =>
      fs.existsSync(file) ? fs.readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];
    await eventually(() => read().length >= states.length, TIMEOUT_MS);
    const found = read();
    fs.rmSync(file, { force: true });
    assert.deepEqual(found.sort(), states);
    if (states.length > 0) await this.healthy(service);
  }

  async setState(holder: string, state: string, ordinal = 0): Promise<void> {
    fs.writeFileSync(await this.file(holder, 'state', ordinal), state);
  }

  override directories(holder: string): string[] {
    return super.directories(holder.replaceAll('/', '_'));
  }

  /** Adds a snapshot to the repository of the role `db`, and resolves with its id. */
  async save(name: string, from: string | Readable, labels: Partial<BackupLabels> = {}): Promise<string> {
    const access = await roleAccess(clusterAccess(this.s3.storage, PASSWORD), 'db');
    const repository = new Repository(access, path.join(this.tools, 'work'));
    return (await repository.save({ name, from, kind: 'consistent', run: randomUUID(), ...labels })).id;
  }

  override async stop(): Promise<void> {
    this.proceed();
    await super.stop();
    fs.rmSync(this.tools, { recursive: true, force: true });
  }

  private journal(service: string): string {
    return path.join(this.dir, `starts-${service.replaceAll('/', '_')}`);
  }
}
