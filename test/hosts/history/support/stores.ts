import { freePort } from '../../../../chaos/cluster/ports.js';
import { HISTORY_SERVERS_SECRET } from '../../../../lib/protocol/auth/index.js';
import type { Operator } from '../../../../lib/client/index.js';
import { HistoryStore, type StoreKind, type StoredLine } from '../../../../lib/workloads/history/index.js';
import { secretsService } from '../../../../lib/protocol/wire/index.js';
import { eventually } from '../../../support/eventually.js';
import { TIMEOUT_MS, Program } from '../../../support/program.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { storeProgram } from '../../../../chaos/software/history-stores.js';

/** A real VictoriaLogs or VictoriaMetrics on loopback, without credentials. */
export class TestStore {
  readonly url: string;
  readonly client: HistoryStore;
  program!: Program;
  private readonly directory = tempDirectory();

  constructor(kind: StoreKind, port: number) {
    this.url = `http://127.0.0.1:${port}`;
    this.client = new HistoryStore({ id: this.url, kind, host: `127.0.0.1:${port}`, url: this.url });
  }

  static async start(kind: StoreKind): Promise<TestStore> {
    const store = new TestStore(kind, await freePort());
    await store.start();
    return store;
  }

  /** Starts the store. After `kill`, it starts again with the same data and port. */
  async start(...flags: string[]): Promise<void> {
    const { kind, host } = this.client;
    this.program = new Program(storeProgram(`victoria-${kind}`), [
      `-storageDataPath=${this.directory.path}`,
      `-httpListenAddr=${host}`,
      '-retentionPeriod=35d',
      '-memory.allowedBytes=64MiB',
      ...flags,
    ]);
    await eventually(() => this.client.read('/health', {}).catch(() => false), TIMEOUT_MS);
  }

  async kill(): Promise<void> {
    this.program.child.kill('SIGKILL');
    await this.program.whenEnded;
  }

  /** Makes all that the store has received visible to queries. */
  async flush(): Promise<void> {
    await this.client.read('/internal/force_flush', {});
  }

  async query(query: string): Promise<StoredLine[]> {
    return queryLines(this.client, query);
  }

  async stop(): Promise<void> {
    this.client.close();
    await this.kill();
    this.directory.remove();
  }
}

export async function queryLines(store: HistoryStore, query: string): Promise<StoredLine[]> {
  const answer = await store.read('/select/logsql/query', { query }, { maxBytes: 256 << 20 });
  return answer
    .toString()
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line) as StoredLine);
}

/** Test stores that a cluster uses as external history servers. */
export class HistoryStores {
  readonly logs: TestStore[] = [];
  readonly metrics: TestStore[] = [];

  static async start(
    count: number = 1,
    kinds: readonly StoreKind[] = ['logs', 'metrics'],
  ): Promise<HistoryStores> {
    const stores = new HistoryStores();
    for (const kind of kinds) for (let i = 0; i < count; i++) stores[kind].push(await TestStore.start(kind));
    return stores;
  }

  /** Configures a cluster to use these stores. Its masters and agents learn of them a moment later. */
  async attach(admin: Operator): Promise<void> {
    const [logs, metrics] = [this.logs, this.metrics].map((list) => list.map(({ url }) => ({ url })));
    const value = Buffer.from(JSON.stringify({ logs, metrics }));
    await admin.invoke(secretsService.methods.setSecret, { name: HISTORY_SERVERS_SECRET, value });
  }

  async stop(): Promise<void> {
    await Promise.all([...this.logs, ...this.metrics].map((store) => store.stop()));
  }
}
