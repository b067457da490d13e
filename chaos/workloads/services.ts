import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { Operator } from '../../lib/client/index.js';
import type { Evidence } from '../history/evidence.js';
import { ledgerIn, wordsIn } from './ledger.js';

const INSTANCES = 2;
const PERIOD_MS = 1000;
const [WEB, STORE] = ['chaos-web', 'chaos-store'];

/** An instance is ready only after it has written its line. */
const SHARED = { cpus: 0.01, mem: 32, ready: { command: 'test -e up', interval: 0.5 } };
const SERVE = 'touch up; sleep 100000 & wait';

/** A stateless and a stateful service, each of which is deployed again as soon as it is healthy. */
export class RollingServices {
  private readonly operator: Operator;
  private readonly traces: string;
  private readonly stopped: AbortController = new AbortController();
  private loop: Promise<void> = Promise.resolve();

  constructor(addresses: readonly string[], traces: string) {
    this.operator = new Operator({ addresses, timeoutMs: 15_000 });
    this.traces = traces;
  }

  async start(): Promise<void> {
    const env = (name: string) => ({ LEDGER: path.join(this.traces, name) });
    const note = (event: string) => `echo ${event} $TEPUI_TASK_ID >> "$LEDGER"`;
    await this.operator.services.apply([
      {
        name: WEB,
        instances: INSTANCES,
        command: `trap 'trap "" TERM; ${note('stop')}; exit' TERM; ${note('start')}; ${SERVE}`,
        env: env(WEB),
        ...SHARED,
      },
      {
        name: STORE,
        command: `echo $TEPUI_TASK_ID >> data/starts; echo $(cat data/starts) >> "$LEDGER"; ${SERVE}`,
        env: env(STORE),
        volumes: [{ path: 'data', size: 16 }],
        ...SHARED,
      },
    ]);
    this.loop = this.redeploy();
  }

  stop(): Promise<void> {
    this.stopped.abort();
    return this.loop;
  }

  async settled(): Promise<boolean> {
    return (await this.healthy()).length === 2;
  }

  /** Why the run says nothing about services, if so. */
  idle(): string[] {
    const starts = (name: string) => wordsIn(path.join(this.traces, name)).length;
    const replaced = starts(WEB) > INSTANCES && starts(STORE) > 1;
    return replaced ? [] : ['no instance of a service was replaced: run for longer'];
  }

  evidence(): Evidence[] {
    return [
      { kind: 'service', name: WEB, minimum: INSTANCES, lines: ledgerIn(path.join(this.traces, WEB)) },
      { kind: 'volume', name: STORE, starts: wordsIn(path.join(this.traces, STORE)) },
    ];
  }

  async close(): Promise<void> {
    this.stopped.abort();
    this.operator.close();
    await this.loop;
  }

  private async redeploy(): Promise<void> {
    const { signal } = this.stopped;
    while (!signal.aborted) {
      // A call that fails under a fault is made again in the next round.
      for (const name of await this.healthy())
        await this.operator.services.restart(name).catch(() => undefined);
      await pause(PERIOD_MS, undefined, { signal }).catch(() => undefined);
    }
  }

  private async healthy(): Promise<string[]> {
    const { items } = await this.operator.services.list({ prefix: 'chaos-' }).catch(() => ({ items: [] }));
    return items.filter(({ state }) => state === 'healthy').map(({ name }) => name);
  }
}
