import { TepuiError, type ErrorCode, type TimerHandle } from '../../../base/primitives/index.js';
import {
  Framework,
  amount,
  offeredPorts,
  taskInfos,
  timesFitting,
  type Demand,
  type ImageTaskSpec,
  type Offer,
  type TaskInfo,
  type TaskSpec,
  type TaskStatus,
} from '../../../client/index.js';
import type { ClientPorts } from '../../../client/internal/index.js';
import { Deferred } from '../../../client/internal/index.js';
import type { uploadUri } from '../../../protocol/wire/index.js';
import type { Context } from '../context.js';
import { EXIT, describeError, errorJson } from '../exit.js';
import { count } from '../table.js';
import type { RunDownloads } from './download.js';
import { Instances, type RunInstance } from './instances.js';
import { RunOutput, type OutputMode } from './output.js';

export type RunProgram =
  Pick<TaskSpec, 'command'> | Pick<ImageTaskSpec, 'image' | 'command' | 'containerPorts' | 'user'>;

export interface CommandRunSpec {
  readonly name: string;
  readonly instances: number;
  readonly cpus: number;
  readonly memMb: number;
  /** Other scalar resources of each instance. */
  readonly scalars: Readonly<Record<string, number>>;
  readonly portCount: number;
  readonly volumes: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly secrets: Readonly<Record<string, string>>;
  readonly role: string;
  readonly retries: number;
  readonly output: OutputMode;
  /** Absent: that of this process. */
  readonly user?: string;
  readonly program: RunProgram;
  /** The URI of an upload. */
  readonly upload?: ReturnType<typeof uploadUri>;
}

/** For so long the group keeps the tasks if this program dies, and waits for an unreachable agent. */
const FAILOVER_TIMEOUT_MS = 60_000;
/** How often what is doubtful is asked for, and what is late is looked at. */
const CHECK_MS = 2000;
const NO_OFFER_NOTE_MS = 10_000;
/** Until `revive`. */
const NOT_WANTED_S = 3600;
const TOO_SMALL_S = 2;
/** Half of what masters take in one call; each task brings its command along, and less than a KiB besides. */
const LAUNCH_BYTES = 1 << 20;
/** A port's range and variables. */
const PORT_BYTES = 40;

/** Refusals of a launch that another offer will not cure. */
const HOPELESS: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'INVALID_ARGUMENT',
  'MALFORMED',
  'TOO_LARGE',
  'UNSUPPORTED',
  'PERMISSION_DENIED',
  'GROWTH_REFUSED',
  'QUOTA_EXCEEDED',
  'FRAMEWORK_REMOVED',
  'UNKNOWN_FRAMEWORK',
  'UNAUTHENTICATED',
  'FILE_MISSING',
]);

/** Runs a number of instances of one command to their ends, as a framework of its own. */
export class InstanceRunner {
  private readonly context: Context;
  private readonly spec: CommandRunSpec;
  private readonly ports: ClientPorts;
  private readonly instances: Instances;
  private readonly framework: Framework;
  private readonly output: RunOutput;
  private readonly downloads: RunDownloads;
  private readonly ending: AbortController = new AbortController();
  private frameworkId = '';
  private readonly outcome: Deferred<number> = new Deferred();
  private readonly startedAtMs: number;
  private check: TimerHandle | null = null;
  private noted = false;
  /** Offers were refused until further notice. */
  private refusingOffers = false;
  private subscribed = false;
  private stage: 'running' | 'finishing' | 'interrupted' = 'running';
  /** The most of each wanted resource that an offer had. */
  private largest: Demand = { cpus: 0, memMb: 0 };
  private readonly mostAtOnce: number;

  constructor(context: Context, spec: CommandRunSpec, downloads: RunDownloads) {
    this.downloads = downloads;
    this.context = context;
    this.spec = spec;
    this.ports = context.io.ports(context.connection);
    const taskBytes =
      1024 +
      PORT_BYTES * spec.portCount +
      Buffer.byteLength(JSON.stringify([spec.program, spec.env, spec.secrets, spec.scalars]));
    this.mostAtOnce = Math.max(1, Math.floor(LAUNCH_BYTES / taskBytes));
    this.instances = new Instances(spec.name, spec.instances, spec.retries);
    this.startedAtMs = this.now();
    this.output = new RunOutput(context, spec.output, this.ports.world.timers);
    this.framework = new Framework(
      {
        ...context.connection,
        name: spec.name,
        roles: [spec.role],
        // Without it, a cluster in which every agent has GPUs would make no offer.
        gpus: true,
        capabilities: ['RESERVATION_REFINEMENT', 'SHARED_RESOURCES'],
        ...(spec.user === undefined ? {} : { user: spec.user }),
        failoverTimeoutMs: FAILOVER_TIMEOUT_MS,
        callTimeoutMs: FAILOVER_TIMEOUT_MS,
        handlers: {
          subscribed: ({ resumed, frameworkId }) => {
            this.frameworkId = frameworkId;
            this.subscribed = true;
            if (resumed) this.reconcile([...this.instances.at('launched'), ...this.instances.at('doubtful')]);
          },
          offers: (offers) => {
            for (const offer of offers) this.use(offer);
          },
          update: (status, index) => this.update(status, index),
          disconnected: (reason) => this.note(`connection lost (${reason.message}); reconnecting`),
          error: (error) => this.outcome.reject(error),
        },
      },
      this.ports,
    );
  }

  /** Resolves with the exit code. */
  async run(): Promise<number> {
    const forget = this.context.io.onInterrupt(() => this.interrupt());
    try {
      await Promise.race([this.framework.start(this.context.timeoutMs), this.outcome.promise]);
      void this.framework.whenEnded().then((error) => {
        if (error !== null) this.endedByGroup(error);
      });
      this.watch();
      return await this.outcome.promise;
    } finally {
      forget();
      this.ending.abort();
      this.check?.cancel();
      await this.output.close();
      await this.framework.close();
    }
  }

  private endedByGroup(error: TepuiError): void {
    this.context.io.err(`${this.context.json ? errorJson(error) : describeError(error)}\n`);
    this.printTally();
    this.outcome.resolve(EXIT.endedBadly);
  }

  private now(): number {
    return this.ports.world.clock.monotonicMs();
  }

  private note(text: string): void {
    if (!this.context.json) this.context.io.err(`tepui: ${text}\n`);
  }

  private use(offer: Offer): void {
    const most = (name: string): number => Math.max(this.largest.scalars?.[name] ?? 0, amount(offer, name));
    this.largest = {
      cpus: Math.max(this.largest.cpus, amount(offer, 'cpus')),
      memMb: Math.max(this.largest.memMb, amount(offer, 'mem')),
      scalars: Object.fromEntries(Object.keys(this.spec.scalars).map((name) => [name, most(name)])),
      portCount: Math.max(this.largest.portCount ?? 0, offeredPorts(offer, this.spec.portCount).length),
    };
    const waiting = this.stage === 'running' ? this.instances.at('waiting') : [];
    const chosen = waiting.slice(0, Math.min(this.mostAtOnce, timesFitting(offer, this.spec)));
    const enough = waiting.length === chosen.length;
    if (enough) this.refusingOffers = true;
    const filters = { refuse_seconds: enough ? NOT_WANTED_S : TOO_SMALL_S };
    if (chosen.length === 0) this.framework.decline([offer.id.value], filters).catch(() => undefined);
    else void this.launch(offer, chosen, filters);
  }

  private async launch(
    offer: Offer,
    chosen: readonly RunInstance[],
    filters: { readonly refuse_seconds: number },
  ): Promise<void> {
    const { cpus, memMb, scalars, portCount, env, secrets, program, volumes } = this.spec;
    const ports = offeredPorts(offer, chosen.length * portCount);
    const taskIds = chosen.map(({ taskId }) => taskId);
    for (const instance of chosen) instance.stage = { kind: 'launching' };
    try {
      const tasks = taskInfos(
        offer,
        taskIds.map((id) => ({
          id,
          cpus,
          memMb,
          scalars,
          ports: ports.splice(0, portCount),
          env,
          secrets,
          volumes,
          ...program,
        })),
      );
      await this.framework.accept(
        [offer.id.value],
        tasks.map((task) => this.withUpload(task)),
        filters,
      );
      this.instances.accepted(taskIds);
    } catch (error) {
      this.launchFailed(taskIds, error);
    }
  }

  private withUpload(task: TaskInfo): TaskInfo {
    const { upload } = this.spec;
    return upload === undefined ? task : { ...task, command: { ...task.command, uris: [upload] } };
  }

  private launchFailed(taskIds: readonly string[], error: unknown): void {
    const refusal = error instanceof TepuiError ? error : null;
    // An id that exists was launched by an ACCEPT whose answer got lost.
    const surelyNot = refusal?.certainty === 'not-done' && refusal.code !== 'TASK_EXISTS';
    const open = this.instances.of(taskIds).filter(({ stage }) => stage.kind === 'launching');
    for (const instance of open) instance.stage = { kind: surelyNot ? 'waiting' : 'doubtful' };
    if (refusal === null || HOPELESS.has(refusal.code)) void this.giveUp(error);
    else if (surelyNot) this.wantOffers();
    else this.reconcile(open);
  }

  /** No other offer will do. What runs already ends with the framework. */
  private async giveUp(error: unknown): Promise<void> {
    if (this.stage !== 'running') return;
    this.stage = 'finishing';
    const { nothingLaunched } = this.instances;
    await this.framework.teardown().catch(() => undefined);
    if (nothingLaunched || !(error instanceof TepuiError)) this.outcome.reject(error);
    else this.endedByGroup(error);
  }

  private update(status: TaskStatus, index: number): void {
    if (!this.instances.update(status, this.now())) return;
    const { state, reason, message, agent_id: agent } = status;
    const task = status.task_id.value;
    const agentId = agent?.value ?? null;
    this.output.update(this.frameworkId, task, state, () =>
      this.context.print(
        { task, state, agentId, reason: reason ?? null, message: message ?? null, index },
        () => {
          // Mesos's reason for an unreachable task is AGENT_REMOVED, although nobody has removed the agent.
          const facts = state === 'TASK_UNREACHABLE' ? [message] : [reason, message];
          const why = facts.filter((text) => text !== undefined && text !== '').join(': ');
          return `${task}  ${state}${agentId === null ? '' : `  on ${agentId}`}${why === '' ? '' : `  (${why})`}\n`;
        },
      ),
    );
    // The update is acknowledged first, when this handler has returned.
    queueMicrotask(() => this.goOn());
  }

  /** After any change: offers for what waits, the end when all have ended. */
  private goOn(): void {
    if (this.instances.allEnded) void this.finish();
    else this.wantOffers();
  }

  private wantOffers(): void {
    const wanted = this.stage === 'running' && this.instances.at('waiting').length > 0;
    if (!wanted || !this.refusingOffers) return;
    this.refusingOffers = false;
    // The next check asks again.
    this.framework.revive().catch(() => (this.refusingOffers = true));
  }

  private reconcile(instances: readonly RunInstance[]): void {
    if (instances.length === 0) return;
    // A failure needs no care: the next check asks again.
    this.framework.reconcile(instances.map(({ taskId }) => taskId)).catch(() => undefined);
  }

  private watch(): void {
    this.check = this.ports.world.timers.after(CHECK_MS, () => {
      this.watch();
      this.reconcile(this.instances.at('doubtful'));
      this.instances.giveUpUnreachable(this.now() - FAILOVER_TIMEOUT_MS);
      this.noteMissingOffers();
      this.goOn();
    });
  }

  private noteMissingOffers(): void {
    const waiting = this.instances.at('waiting').length;
    if (this.noted || waiting === 0 || this.now() - this.startedAtMs < NO_OFFER_NOTE_MS) return;
    this.noted = true;
    const [wanted, seen] = [this.describe(this.spec), this.describe(this.largest)];
    const volumes = this.spec.volumes.map((id) => ` with the volume ${id}`).join('');
    this.note(
      `${waiting} instances wait for an offer of ${wanted}${volumes}; the largest so far had ${seen}; \`tepui explain ${this.spec.name}\` says why`,
    );
  }

  private describe({ cpus, memMb, scalars, portCount = 0 }: Demand): string {
    return [
      `${count(cpus)} CPUs`,
      `${count(memMb)} MB`,
      ...Object.keys(this.spec.scalars).map((name) => `${count(scalars?.[name] ?? 0)} ${name}`),
      ...(this.spec.portCount === 0 ? [] : [`${portCount} ports`]),
    ].join(' and ');
  }

  private async finish(): Promise<void> {
    if (this.stage !== 'running') return;
    this.stage = 'finishing';
    const tally = this.instances.tally();
    // Before the teardown, after which the masters may forget the tasks.
    await this.output.flushed();
    const hasFiles = await this.download();
    if (this.stage !== 'finishing') return;
    // The tasks have ended whatever becomes of this; the group removes the framework later by itself.
    await this.framework.teardown().catch(() => undefined);
    this.printTally();
    this.outcome.resolve(hasFiles && tally.finished === this.spec.instances ? EXIT.done : EXIT.endedBadly);
  }

  private download(): Promise<boolean> {
    const { frameworkId, spec } = this;
    const sources = this.instances.succeeded().map(({ number, taskId }) => ({
      frameworkId,
      taskId,
      subdirectory: spec.instances === 1 ? '' : `${spec.name}-${number}`,
    }));
    return this.downloads.fetch(sources, this.ending.signal);
  }

  /** First Ctrl-C: kills the tasks and removes the framework. Second: leaves at once. */
  private interrupt(): void {
    if (this.stage === 'interrupted' || !this.subscribed) {
      this.outcome.resolve(EXIT.interrupted);
      return;
    }
    this.stage = 'interrupted';
    this.ending.abort();
    this.note('killing the tasks and removing the framework; press Ctrl-C again to exit at once');
    this.framework
      .teardown()
      .catch((error: unknown) => this.context.io.err(`${describeError(error)}\n`))
      .finally(() => {
        this.printTally();
        this.outcome.resolve(EXIT.interrupted);
      });
  }

  private printTally(): void {
    const { finished, failed, lost } = this.instances.tally();
    this.output.line(() =>
      this.context.print(
        { finished, failed, lost },
        () => `${finished} finished, ${failed} failed, ${lost} lost\n`,
      ),
    );
  }
}
