import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { appendFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { createBridge } from '../../chaos/hosts/host.js';
import type { Server } from '../../chaos/hosts/server.js';
import { Site } from '../../chaos/hosts/site.js';
import { deployClients, psqlOn } from '../../chaos/postgres/clients.js';
import {
  CREATE_TABLE,
  SELECT_ROWS,
  longestPauseMs,
  lostWrites,
  type Write,
} from '../../chaos/postgres/rows.js';
import { Writer } from '../../chaos/postgres/writer.js';
import { SOFTWARE_DIR } from './cluster.js';
import { until } from './host-loss.js';

export const SERVICE = 'postgres/server';
const PRIMARY = 'primary.postgres';

/** Three hosts with the package, and a writer on each. */
export class PostgresSite extends Site {
  readonly writers: readonly Writer[] = this.hosts.map(
    ({ name }) => new Writer(name, () => psqlOn(name, PRIMARY)),
  );

  constructor(firstNumber: number = 1) {
    super(mkdtempSync('/var/tmp/tepui-postgres-'), new AbortController().signal, { firstNumber });
  }

  override async start(): Promise<void> {
    createBridge();
    await super.start();
    await Promise.all([this.tepui('install', 'registry', '--set', 'disk=500M'), this.installPackage()]);
    await deployClients(this, 'packages/postgres/password');
    await this.untilReplicating();
    await this.sql(CREATE_TABLE);
    for (const writer of this.writers) writer.start();
    await this.untilWritten();
  }

  /** After a failure, the logs stay. */
  async close(hasFailed: boolean): Promise<void> {
    await this.stopWriters();
    for (const { dir } of hasFailed ? this.hosts : []) {
      const args = [
        dir,
        '-path',
        '*postgres*server*',
        '-name',
        'stderr',
        '-exec',
        'tail',
        '-vn500',
        '{}',
        '+',
      ];
      const found = await promisify(execFile)('find', args, { maxBuffer: 2 ** 26 }).catch(() => null);
      appendFileSync(`${dir}-postgres.log`, found?.stdout ?? '');
    }
    await this.stop();
    if (hasFailed) console.log(`The logs are in ${this.dir}.`);
    else rmSync(this.dir, { recursive: true });
  }

  installPackage(): Promise<string> {
    return this.tepui('install', 'postgres', '--software-dir', SOFTWARE_DIR, '--set', 'disk=2G');
  }

  /** Turns backups on, and returns the repository and the flag for its password. */
  async configureBackups(): Promise<string[]> {
    const [repository, passwordFile] = [`${this.dir}/backups`, `${this.dir}/password`];
    mkdirSync(repository);
    writeFileSync(passwordFile, 'the password of these backups', { mode: 0o600 });
    const access = [repository, '--password', `@${passwordFile}`];
    await this.tepui('backups', 'configure', '--schedule', '@yearly', '--repository', ...access);
    return access;
  }

  /** On a busy host, the pause of a backup can be too short. */
  async backUp(...names: readonly string[]): Promise<void> {
    await until('a consistent backup', () => this.tepui('backups', 'run', ...names));
  }

  async stopWriters(): Promise<void> {
    await Promise.all(this.writers.map((writer) => writer.stop()));
  }

  /** Runs in the host's client. */
  async sql(statement: string, variables: NodeJS.ProcessEnv = {}, host: string = 'host1'): Promise<string> {
    const { program, args, env } = await until('the client runs', () => psqlOn(host, PRIMARY) ?? false);
    const options = { env: { ...env, ...variables }, timeout: 60_000, maxBuffer: 2 ** 26 };
    return (await promisify(execFile)(program, [...args, '-c', statement], options)).stdout.trim();
  }

  async primary(): Promise<{ host: Server; ordinal: number }> {
    const address = await this.sql('SELECT inet_server_addr()');
    const { host, ordinal } = (await this.instances(SERVICE)).find((one) => one.address === address)!;
    return { host: this.hosts.find(({ name }) => name === host)!, ordinal: ordinal! };
  }

  async inMember(ordinal: number, ...command: readonly string[]): Promise<string> {
    const { id } = (await this.instances(SERVICE)).find((one) => one.ordinal === ordinal)!;
    return this.tepui('exec', id, '--', ...command);
  }

  async untilReplicating(): Promise<void> {
    const standbys = "SELECT sync_state FROM pg_stat_replication WHERE state = 'streaming' ORDER BY 1";
    await until(
      'three members are ready, and two of them stream',
      async () =>
        (await this.operator.services.get(SERVICE)).ready === 3 &&
        (await this.sql(standbys)) === 'async\nsync',
    );
  }

  /** Waits for new acknowledgements on each of the hosts. */
  async untilWritten(hosts: readonly Server[] = this.hosts, count: number = 20): Promise<void> {
    const fromMs = performance.now();
    const isNew = ({ sentMs, acknowledgedMs }: Write) => sentMs > fromMs && acknowledgedMs !== undefined;
    await until('more writes are acknowledged', () =>
      this.writersOn(hosts).every(({ writes }) => writes.filter(isNew).length >= count),
    );
  }

  /** Prints the longest pause that the action causes for the writers on the hosts. */
  async reportPause(what: string, hosts: readonly Server[], action: () => Promise<unknown>): Promise<void> {
    const fromMs = performance.now();
    await action();
    await this.untilWritten(hosts);
    const pauses = this.writersOn(hosts).map(({ writes }) =>
      longestPauseMs(writes, fromMs, performance.now()),
    );
    console.log(`      ${what}: writes paused for ${(Math.max(...pauses) / 1000).toFixed(1)} s`);
  }

  async lostWrites(): Promise<Write[]> {
    // Before the read, since the writers go on.
    const writes = structuredClone(this.writers.flatMap((writer) => writer.writes));
    return lostWrites(writes, (await this.sql(SELECT_ROWS)).split('\n'));
  }

  async assertHealsWithoutLoss(): Promise<void> {
    await this.untilWhole();
    await this.untilReplicating();
    await this.untilWritten();
    assert.deepEqual(await this.lostWrites(), []);
  }

  private writersOn(hosts: readonly Server[]): Writer[] {
    return this.writers.filter((writer) => hosts.some(({ name }) => name === writer.name));
  }
}

/** Starts the site before the suite's tests, which build on each other. */
export function usePostgresSite(suite: Mocha.Suite): PostgresSite {
  const site = new PostgresSite();
  let hasFailed = true;
  suite.bail(true);
  before(() => site.start());
  afterEach(function () {
    hasFailed = this.currentTest?.state === 'failed';
  });
  after(() => site.close(hasFailed));
  return site;
}
