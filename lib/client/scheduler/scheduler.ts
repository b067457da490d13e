import { TepuiError, randomHex, type Random } from '../../base/primitives/index.js';
import { asTepuiError } from '../../protocol/net/index.js';
import type { Given, api } from '../../protocol/wire/index.js';
import { systemPorts, type ClientPorts } from '../connection/connection.js';
import type { DownloadOptions, FileReference, UploadOptions } from '../files/index.js';
import {
  ANY,
  FLAG,
  FUNCTION,
  GIT_IGNORED,
  SIGNAL,
  checkArgument,
  checkOptions,
  wholeNumber,
  type ArgumentRule,
} from '../tree/arguments.js';
import type { Tree } from '../tree/tree.js';
import type { CheckOperation } from '../tree/types.js';
import { SchedulerClient } from './client.js';
import { Occurrences, type Occurrence } from './occurrences.js';
import { checkSchedulerOptions } from './options.js';
import { TASK_ID, identityKeyOf, ownOperations, wireSpecOf } from './spec.js';
import type {
  FinishOptions,
  ListedTask,
  ListedTaskState,
  RunOptions,
  RunSpec,
  SchedulerConnectOptions,
  SchedulerCounts,
  SchedulerOptions,
  TaskLogs,
  TaskResult,
} from './types.js';

const STATES: readonly ListedTaskState[] = [
  'waiting',
  'running',
  'uncommitted',
  'succeeded',
  'failed',
  'expired',
];
const TRANSFER_OPTIONS = { signal: SIGNAL, onProgress: FUNCTION };
const STATE: ArgumentRule = {
  expected: `one of ${STATES.join(', ')}`,
  accepts: (value) => STATES.includes(value as ListedTaskState),
};

/**
 * Runs tasks to their end, through the death of masters, of agents and of the program itself. The masters keep the
 * queue: they store each task, place and retry its attempts, and keep its result.
 *
 * `run` is idempotent by id, and results arrive in the order of their commits. So a program recovers by starting again
 * from its first line. Start it once or several times: one replica is active, and another takes over when it dies.
 *
 * ```js
 * const scheduler = await Scheduler.start({ addresses, name: 'render' });
 * await Promise.all(frames.map((id) => scheduler.run({ id, command: `render ${id}`, cpus: 1, memMb: 512 })));
 * await scheduler.finish();
 * ```
 */
export class Scheduler {
  /**
   * A client of the znodes, for the program's own use. It closes with the scheduler. In a replica, each write begins
   * with `fence`, which counts towards the 1,000 operations of a transaction.
   */
  readonly tree: Tree;
  private readonly client: SchedulerClient;
  private readonly random: Random;
  private readonly occurrences: Occurrences = new Occurrences();

  private constructor(options: SchedulerOptions, given: ClientPorts | undefined, isReplica: boolean) {
    const ports = given ?? systemPorts(options);
    this.client = new SchedulerClient(options, ports, { isReplica, usesProcess: given === undefined });
    this.tree = this.client.programTree();
    this.random = ports.world.random;
  }

  /**
   * Starts a replica, and resolves once it is the active one. It creates a missing scheduler, and keeps trying while the
   * masters are unreachable. Rejects if they refuse the credentials or the options. `ports` is for tests.
   */
  static async start(options: SchedulerOptions, ports?: ClientPorts): Promise<Scheduler> {
    checkSchedulerOptions('start', options);
    return new Scheduler(options, ports, true).open(options.signal);
  }

  /**
   * Works like `start`, but without an election, for programs that only submit tasks or read results. Any number of them
   * can work at once, with or without a replica. They have no `fence`, and cannot use `withResult`.
   */
  static async connect(options: SchedulerConnectOptions, ports?: ClientPorts): Promise<Scheduler> {
    checkSchedulerOptions('connect', options);
    return new Scheduler(options, ports, false).open(options.signal);
  }

  /** The id of the scheduler's framework, as for `tepui frameworks show`. */
  get frameworkId(): string {
    return this.client.summary!.framework_id;
  }

  /** A znode for the program's own data. Only the scheduler's team can reach it, and it is removed with the scheduler. */
  get dataPath(): string {
    return `${this.client.summary!.path}/data`;
  }

  /**
   * An operation that refuses its transaction with FENCED once another replica has been active, or the cluster has been
   * restored. `tree` adds it by itself, so only other clients need it. Throws FENCED while the scheduler is finished.
   */
  get fence(): CheckOperation {
    const { fence, summary, isFinished } = this.client;
    if (fence === null)
      throw new TepuiError(
        'INVALID_ARGUMENT',
        'only a replica has a fence; use Scheduler.start instead of connect',
      );
    if (!isFinished) return fence;
    const message = `scheduler ${summary!.name} has finished; skip the program's own writes if isFinished is true`;
    throw new TepuiError('FENCED', message);
  }

  /** Whether the scheduler has finished. A replica then gets stored results, and should skip its own writes. A new id opens it again. */
  get isFinished(): boolean {
    return this.client.isFinished;
  }

  /** The counts that the masters have last reported. They include a task once the masters have accepted it. */
  get counts(): SchedulerCounts {
    return this.client.reporter.counts;
  }

  /**
   * Submits a task, and resolves with its result. If the scheduler has a task with this id, it joins that task or returns
   * the stored result, a failure too. Changed resources, retries, priority and time limit apply to attempts that have not
   * begun. A result of an earlier run does not count if the spec has `reuse: false`, or if it has no id and its image or a
   * secret has changed.
   *
   * Rejects with:
   * - TASK_FAILED if the last attempt fails, is lost or is cancelled. The error's `fields` are the {@link TaskResult}.
   * - INVALID_ARGUMENT if the spec is invalid, or if the id belongs to a task with another identity.
   * - The masters' refusal, such as PERMISSION_DENIED or TOO_LARGE. Nothing is stored then.
   * - RESULT_EXPIRED if the result has outlived `taskRetentionMs`.
   * - The error that ends this client, such as FENCED. Its `certainty` is `unknown`, because the task may run on. Start
   *   the program again, and give it the same id.
   */
  run(spec: RunSpec, options: RunOptions = {}): Promise<TaskResult> {
    return rejecting(() => {
      const { results } = this.client;
      checkOptions('the second argument of run', options, { withLaunch: ANY, withResult: FUNCTION });
      const { submit, occurrence } = this.submission(spec, options);
      const id = submit.spec!.id!;
      const withResult = results.withResultOf(id) ?? options.withResult;
      const step = { submit: { watch: true, with_result: withResult !== undefined, ...submit } };
      return results.ask(step, id, withResult, (derived) => this.occurrences.named(derived, occurrence));
    });
  }

  /**
   * Works like `run`, but resolves with the task's id as soon as the masters have stored the task. The task runs whether
   * or not any program does.
   */
  submit(spec: RunSpec, options: Pick<RunOptions, 'withLaunch'> = {}): Promise<string> {
    return rejecting(() => {
      checkOptions('the second argument of submit', options, { withLaunch: ANY });
      const { submit, occurrence } = this.submission(spec, options);
      return this.client.send({ submit }, (id) => {
        this.occurrences.named(id, occurrence);
        return id;
      });
    });
  }

  /** Waits for the result of a task that any program has submitted, like `run`. Rejects with UNKNOWN_TASK for an unknown id. */
  result(id: string): Promise<TaskResult> {
    return rejecting(() => {
      checkId(id);
      this.client.checkOpen();
      return this.client.results.ask({ watch: id }, id);
    });
  }

  /** Yields the scheduler's tasks in the order of their ids. It also works after `finish`. */
  tasks(options: { readonly state?: ListedTaskState } = {}): AsyncGenerator<ListedTask, void> {
    checkOptions('tasks', options, { state: STATE });
    return this.client.requests.tasks(this.client.name, options.state);
  }

  /**
   * Resolves with the end of the output of a task's latest attempt, which may still be running. It also works after
   * `finish`. Rejects with NO_FILE once the agent has deleted the sandbox, and with UNKNOWN_TASK before the first attempt.
   */
  async logs(id: string): Promise<TaskLogs> {
    checkId(id);
    return this.client.requests.logs(this.client.name, id);
  }

  /**
   * Stores a file or a directory in the masters, and resolves with its reference for a task's `inputs`. Equal content has
   * an equal reference. Of a directory, it leaves out `.git`, `.env`, and what `.tepuiignore` names. For files that
   * Git ignores, see the option `gitIgnored`.
   */
  async upload(path: string, options: UploadOptions = {}): Promise<FileReference> {
    checkOptions('upload', options, { ...TRANSFER_OPTIONS, gitIgnored: GIT_IGNORED });
    return this.client.transfer((files) =>
      files.upload(path, {
        ...options,
        onListed: ({ unfit }) => {
          if (unfit.length === 0) return;
          const message = `the upload of ${JSON.stringify(path)} leaves out ${unfit.length} special files, unusual names, or links that are broken or lead out, such as ${JSON.stringify(unfit[0])}`;
          this.client.reporter.notify({ kind: 'skipped', message });
        },
      }),
    );
  }

  /**
   * Writes a stored file or directory to a local path, where it appears only once it is whole. It also works after
   * `finish`.
   */
  async download(reference: FileReference, path: string, options: DownloadOptions = {}): Promise<void> {
    checkOptions('download', options, { ...TRANSFER_OPTIONS, replace: FLAG });
    await this.client.transfer((files) => files.download(reference, path, options));
  }

  /**
   * Takes a task out of the queue or kills its attempt, and lets no retry follow. Resolves once that is stored. The
   * task's `run` then rejects with TASK_FAILED, unless the attempt succeeds first. It does nothing for a task that has a
   * result, and rejects with UNKNOWN_TASK for an unknown id.
   */
  cancel(id: string): Promise<void> {
    return this.change('cancel', id, () => {});
  }

  /**
   * Deletes the result of a task, so that its id can run again. An unknown id is no error. Rejects with NOT_EMPTY while
   * the task waits or runs.
   */
  forget(id: string): Promise<void> {
    return this.change('forget', id, () => {
      this.client.results.order.forgotten(id);
      this.occurrences.forgotten(id);
    });
  }

  /**
   * Waits until every task has a result, marks the scheduler as finished, removes its framework, and closes this client.
   * The results stay, so a standby or a later start gets them from `run`. Rejects with RESULT_PENDING if a result waits
   * for a `withResult` that this program has not given. It ends the run, and deletes the waiting tasks that are held back.
   */
  async finish(options: FinishOptions = {}): Promise<void> {
    checkOptions('finish', options, { retentionMs: wholeNumber(1) });
    await this.client.finish(options.retentionMs);
  }

  /**
   * Kills the scheduler's tasks, deletes its results and its `dataPath`, and ends all of its clients. A program that starts
   * later with this name runs everything again. It also works after `finish`. In a replica, it rejects with FENCED unless
   * that replica is the active one.
   */
  remove(): Promise<void> {
    return this.client.remove();
  }

  /**
   * Ends this client, so that a standby takes over. The tasks go on, waiting ones too, and the masters keep their results.
   * Calls that are still waiting reject with SHUTTING_DOWN, which the program need not handle.
   */
  close(): Promise<void> {
    return this.client.close();
  }

  /**
   * Resolves when this client has closed, and never rejects. The result is null after `finish`, `remove` or `close`.
   * Otherwise it is the error that ended the client: FENCED if another replica has taken over, RESTORED after a restore
   * of the cluster, or FRAMEWORK_REMOVED if the scheduler was removed. Let the program exit, and start it again.
   */
  whenEnded(): Promise<TepuiError | null> {
    return this.client.ended.promise;
  }

  private async open(signal: AbortSignal | undefined): Promise<this> {
    const { client } = this;
    const abort = (): void => client.started.reject(signal!.reason);
    signal?.addEventListener('abort', abort);
    if (signal?.aborted === true) abort();
    else client.start();
    try {
      await client.started.promise;
      return this;
    } catch (error) {
      await client.close();
      throw error;
    } finally {
      signal?.removeEventListener('abort', abort);
    }
  }

  private submission(
    given: RunSpec,
    { withLaunch = [] }: RunOptions,
  ): { readonly submit: Given<api.SchedulerStepSubmit>; readonly occurrence: Occurrence | null } {
    const spec = wireSpecOf(given);
    const submit = { spec, with_launch: ownOperations('withLaunch', withLaunch) };
    this.client.checkOpen();
    const fault = spec.reuse === false ? this.client.runsFault('reuse: false') : null;
    if (fault !== null) throw fault;
    if (spec.id !== '') return { submit, occurrence: null };
    if (this.client.election === null)
      return { submit: { ...submit, spec: { ...spec, id: randomHex(this.random, 12) } }, occurrence: null };
    const occurrence = this.occurrences.next(identityKeyOf(spec));
    return { submit: { occurrence: occurrence.number, ...submit }, occurrence };
  }

  private change(kind: 'cancel' | 'forget', id: string, done: () => void): Promise<void> {
    return rejecting(() => {
      checkId(id);
      return this.client.send({ [kind]: id }, done);
    });
  }
}

function checkId(id: string): void {
  checkArgument("a task's id", id, TASK_ID);
}

/** An async function would return a promise of its own, whose rejection by `close` the program would have to handle. */
function rejecting<T>(call: () => Promise<T>): Promise<T> {
  try {
    return call();
  } catch (error) {
    return Promise.reject(asTepuiError(error));
  }
}
