import fs from 'node:fs';
import path from 'node:path';
import { backupsService, type api } from '../../../../lib/protocol/wire/index.js';
import type { DevClusterOptions } from '../../../support/dev-cluster.js';
import { eventually } from '../../../support/eventually.js';
import { TIMEOUT_MS, VolumeCluster } from '../../../support/volume-cluster.js';
import { S3Server, S3_KEYS } from '../../../../chaos/outside/s3.js';
import { installTools } from './tools.js';

export const PASSWORD = 'correct horse battery staple';

/** Waits for a condition, for long enough that a failed backup can be tried twice more. */
export function until<T>(condition: () => T | false | Promise<T | false>): Promise<T> {
  return eventually(condition, 3 * TIMEOUT_MS, condition.toString(), 200);
}

/** A dev cluster with an S3 server beside it. Backups are off until `configure`. */
export class BackupCluster extends VolumeCluster {
  s3!: S3Server;

  protected override async setUp(options: DevClusterOptions): Promise<void> {
    installTools();
    await super.setUp(options);
    Object.assign(this.env, S3_KEYS);
    this.s3 = new S3Server(path.join(this.dir, 's3'));
    await this.s3.start();
  }

  configureLine(location = this.s3.location, password = PASSWORD): string {
    const file = path.join(this.dir, 'password');
    fs.writeFileSync(file, `${password}\n`);
    return `backups configure --repository ${location} --password @${file}`;
  }

  /** Turns backups on, and resolves when the first backups have ended. */
  async configure(location?: string): Promise<void> {
    await this.succeeds(this.configureLine(location));
    await until(async () => (await this.status()).subjects.every(({ requested }) => !requested));
  }

  status(name = ''): Promise<api.BackupStatus> {
    return this.operator.invoke(backupsService.methods.getBackupStatus, { name });
  }

  async stored(name: string): Promise<readonly api.Backup[]> {
    return (await this.operator.invoke(backupsService.methods.listBackups, { name }, TIMEOUT_MS, TIMEOUT_MS))
      .backups;
  }

  override async stop(): Promise<void> {
    await this.s3.stop();
    await super.stop();
  }
}
