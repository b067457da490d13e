import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync, chmodSync } from 'node:fs';
import path from 'node:path';
import { shellLine } from '../../lib/base/primitives/index.js';
import { backupsService, volumesService, type api } from '../../lib/protocol/wire/index.js';
import { CLUSTER_SUBJECT } from '../../lib/workloads/restic/index.js';
import { untilSuccess } from '../cluster/wait.js';
import type { History } from '../history/history.js';
import { BRIDGE_ADDRESS } from '../hosts/host.js';
import { Pebble } from '../outside/pebble.js';
import { S3Server, S3_KEYS } from '../outside/s3.js';
import { CREATE_TABLE } from '../postgres/rows.js';
import type { PostgresSoftware } from '../postgres/software.js';
import type { RunContext } from '../run-scenario.js';
import { Clients } from './clients/clients.js';
import { Visitor } from './clients/visitor.js';
import { ProductionCluster } from './cluster.js';
import { PAGER_URL, Pager } from './pager.js';
import { REGISTRY, Registry } from './registry.js';
import {
  CLIENT_POLICY,
  FLOATING_ADDRESS,
  JOB_SPEC,
  SERVER_CPUS,
  SITE_NAME,
  VOLUME,
  WEB_SECRET,
  shopProject,
  type ShopVersion,
} from './shop.js';
import { JobOutputCheck } from './job-output-check.js';
import { Terminal } from './terminal.js';

const TIMEOUT_MS = 300_000;
const CERTIFICATE_SECONDS = 600;

/**
 * Everything in the scenario `operations`: the cluster, its application, its clients and the external services that it
 * uses. Use it only inside `runInBox`, after `createBridge`.
 */
export class OperationsWorld {
  readonly history: History;
  readonly signal: AbortSignal;
  readonly terminal: Terminal;
  readonly cluster: ProductionCluster;
  readonly registry: Registry;
  readonly storage: S3Server;
  readonly pager: Pager;
  readonly ca: Pebble;
  readonly clients: Clients;
  readonly jobOutput: JobOutputCheck;
  /** The version of the application that the operator currently wants to run. */
  version: ShopVersion = { release: 'web', volumeMb: 500 };
  /**
   * The last time, by `performance.now`, at which a fault cut a host off from the backup storage. It is Infinity during
   * such a fault.
   */
  cutOffFromStorageMs: number = -Infinity;

  private constructor({ dir, signal }: RunContext, history: History, ca: Pebble) {
    this.history = history;
    this.signal = signal;
    this.ca = ca;
    this.terminal = new Terminal(dir);
    this.cluster = new ProductionCluster(dir, this.terminal);
    this.registry = new Registry(path.join(dir, 'registry'));
    this.storage = new S3Server(path.join(dir, 'storage'), BRIDGE_ADDRESS);
    this.pager = new Pager(history, this.terminal);
    this.clients = new Clients(
      this.cluster,
      this.terminal,
      new Visitor(readFileSync(ca.rootFile, 'utf8')),
      history,
    );
    this.jobOutput = new JobOutputCheck(this.cluster, this.clients, this.terminal);
  }

  static async create(surroundings: RunContext, history: History): Promise<OperationsWorld> {
    const dir = path.join(surroundings.dir, 'ca');
    return new OperationsWorld(
      surroundings,
      history,
      await Pebble.start({ dir, address: BRIDGE_ADDRESS, lifetimeSeconds: CERTIFICATE_SECONDS }),
    );
  }

  async start(software: PostgresSoftware): Promise<void> {
    const { cluster, clients } = this;
    this.terminal.open();
    await cluster.site.start();
    await Promise.all([
      cluster.create(),
      this.registry.start(software),
      this.storage.start(),
      this.pager.listen(),
    ]);
    await this.ca.setAddressRecord(SITE_NAME, FLOATING_ADDRESS);
    this.writeFiles();
    await this.deploy();
    for (const table of [clients.volume, clients.package])
      await this.until('the database answers', () => table.sql(CREATE_TABLE, 'host1'));
    await this.waitForFirstBackup();
    await clients.start();
  }

  async stop(): Promise<void> {
    await this.clients.stop();
    this.pager.close();
    await Promise.all(this.cluster.site.hosts.map((host) => this.cluster.scrap(host)));
  }

  /**
   * Retries `attempt` until it succeeds or `limitMs` has passed. Each error that differs from the previous one is noted
   * in `commands.log`.
   */
  until<T>(what: string, attempt: () => T | Promise<T>, limitMs: number = TIMEOUT_MS): Promise<T> {
    let reason = '';
    const noted = async (): Promise<T> => {
      try {
        return await attempt();
      } catch (error) {
        const { message } = error as Error;
        if (message !== reason) this.terminal.note(`waiting until ${what}: ${message}`);
        reason = message;
        throw error;
      }
    };
    return untilSuccess(what, limitMs, noted, { periodMs: 2000, signal: this.signal });
  }

  async volume(): Promise<api.NamedVolume> {
    return (await this.cluster.operator.invoke(volumesService.methods.listNamedVolumes, { name: VOLUME }))
      .volumes[0]!;
  }

  /**
   * The first backup of the state compresses the packages' software with the master's CPU weight. It uses half of
   * the cores, but a simulated host has less than one core, so the tasks on the leader's host would starve.
   */
  private waitForFirstBackup(): Promise<void> {
    return this.until('the state has a backup', async () => {
      const { subjects } = await this.cluster.operator.invoke(backupsService.methods.getBackupStatus, {});
      const state = subjects.find(({ name }) => name === CLUSTER_SUBJECT)?.state;
      assert.ok(state === 'ok', `its status is ${state}`);
    });
  }

  private writeFiles(): void {
    const { terminal } = this;
    terminal.write('compose.yaml', shopProject(this.version));
    terminal.write('job.yaml', JOB_SPEC);
    terminal.write('policy.yaml', CLIENT_POLICY);
    terminal.write('password', 'a password for this run only');
    terminal.write(
      's3.env',
      Object.entries(S3_KEYS)
        .map(([name, value]) => `${name}=${value}\n`)
        .join(''),
    );
    const ledgers = path.join(this.cluster.site.shared, 'ledgers');
    mkdirSync(ledgers);
    for (const file of [`${ledgers}/job`, `${ledgers}/framework`]) {
      writeFileSync(file, '');
      chmodSync(file, 0o666);
    }
  }

  private async deploy(): Promise<void> {
    const inTurn = async (...commands: readonly string[]): Promise<void> => {
      for (const command of commands) await this.terminal.sh(`tepui ${command} --timeout 30s`);
    };
    await Promise.all([
      inTurn(
        `install postgres --set cpus=${SERVER_CPUS} --set disk=2G --set mem=512M --set archiveKeep=1h --set backupSchedule=@daily`,
      ),
      inTurn(
        `acme configure --email ops@example.com --agree-tos ${shellLine(this.ca.flags)}`,
        `install lb --floating-address ${FLOATING_ADDRESS}`,
        `install history --set images=${REGISTRY}`,
        `secrets set ${WEB_SECRET} --file password`,
        'policies apply -f policy.yaml',
        'apply -f job.yaml',
      ),
    ]);
    await this.terminal.sh('tepui zk create /counter', this.cluster.members[0]);
    const retention = '--keep-last 2 --keep-daily 0 --keep-weekly 0 --keep-monthly 0';
    await inTurn(
      'apply -f compose.yaml',
      `backups configure --repository ${this.storage.location} --password @password --env-file s3.env --schedule '*/5 * * * *' ${retention}`,
      `notifications add pager --webhook ${PAGER_URL} --after 10s`,
    );
  }
}
