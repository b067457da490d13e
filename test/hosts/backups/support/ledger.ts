// A package whose volume holds rows. The test plays its database, and the task itself replays a recovery.
import fs from 'node:fs';
import path from 'node:path';
import { until, type BackupCluster } from './backup-cluster.js';

const COMMAND = [
  'mkdir -p data/spool && touch data/rows',
  'if [ -e data/spool/recovery.json ]; then cat data/spool/recovery/* >>data/rows; rm -r data/spool/recovery; mv data/spool/recovery.json data; fi',
  'touch started; exec sleep 9999',
].join('; ');

export function writeLedgerPackage(directory: string): void {
  const server = {
    name: 'server',
    instances: '${{ params.members }}',
    cpus: '${{ params.cpus }}',
    mem: 32,
    command: COMMAND,
    volumes: [
      {
        path: 'data',
        size: '${{ params.disk }}',
        backup: { archive: 'spool', archiveKeep: '${{ params.keep }}' },
      },
    ],
    ready: { command: 'test -e started', interval: 0.5 },
    startOrder: 'parallel',
    drainDelay: 0,
    update: { stableFor: 0.1 },
  };
  const content = {
    name: 'ledger',
    version: '1.0.0',
    description: 'Rows in a file',
    parameters: {
      members: { type: 'integer', default: 2, change: 'grow', description: 'The number of servers.' },
      disk: { type: 'size', default: 100, change: 'grow', description: 'The volume of each server.' },
      cpus: { type: 'number', default: 0.1, description: 'The CPUs of each server.' },
      keep: { default: '7d', description: 'How far back the archive reaches.' },
      constraints: {
        type: 'list',
        default: 'hostname UNIQUE',
        pattern: '.*',
        description: 'The rules for agents.',
      },
    },
    copyWith: { members: 1 },
    generatedSecrets: { password: 'token' },
    services: [server],
  };
  fs.mkdirSync(directory);
  fs.writeFileSync(path.join(directory, 'package.yaml'), JSON.stringify(content));
}

export class Ledger {
  readonly service: string;
  private readonly cluster: BackupCluster;
  private directories: string[] = [];
  private stream = '';
  private count = 0;

  constructor(cluster: BackupCluster, name: string) {
    this.cluster = cluster;
    this.service = `${name}/server`;
  }

  /** Starts a new log stream on these instances, and resolves when Tepui has made their base backups by itself. */
  async begin(stream: string, ordinals: readonly number[]): Promise<void> {
    this.directories = await Promise.all(ordinals.map((one) => this.cluster.file(this.service, '', one)));
    [this.stream, this.count] = [stream, 10];
    await until(() => this.spooled().filter((one) => one === 'on').length === ordinals.length);
    await this.awaitBases(() => this.writeState());
  }

  async awaitBases(cause: () => void): Promise<void> {
    const sinceMs = Date.now();
    cause();
    await until(async () => {
      const { subjects } = await this.cluster.status(this.service);
      return (
        subjects.filter((one) => one.last_consistent_at_ms >= sinceMs && !one.requested).length ===
        this.directories.length
      );
    });
  }

  /**
   * Writes a row on every instance, and returns the commit's time. Only the instances in `spoolers` spool it for the
   * archive.
   */
  write(row: string, spoolers: readonly number[] = [0, 1]): number {
    const timeMs = Date.now();
    const name = [this.stream, this.count + 1, this.count++, 1, timeMs].join(',');
    for (const [i, directory] of this.directories.entries()) {
      fs.appendFileSync(path.join(directory, 'rows'), row);
      if (spoolers.includes(i)) this.spool(directory, name, row);
    }
    this.writeState();
    return timeMs;
  }

  /** Writes a row, waits until the spools are empty, and returns the commit's time. */
  async commit(row: string, spoolers?: readonly number[]): Promise<string> {
    const timeMs = this.write(row, spoolers);
    await until(() => this.waiting().length === 0);
    return new Date(timeMs).toISOString();
  }

  writeState(more: object = {}): void {
    const state = JSON.stringify({ stream: this.stream, after: `${this.count}`, ...more });
    for (const directory of this.directories) this.spool(directory, 'state.json', state);
  }

  spooled(): string[] {
    return this.directories.flatMap((one) => fs.readdirSync(path.join(one, 'spool')));
  }

  waiting(): string[] {
    return this.spooled().filter((one) => one.startsWith(`${this.stream},`));
  }

  async read(name = 'rows', ordinal = 0): Promise<string> {
    return fs.readFileSync(await this.cluster.file(this.service, name, ordinal), 'utf8');
  }

  private spool(directory: string, name: string, content: string): void {
    fs.writeFileSync(path.join(directory, 'spool/.draft'), content);
    fs.renameSync(path.join(directory, 'spool/.draft'), path.join(directory, 'spool', name));
  }
}
