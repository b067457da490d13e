import { ORCHESTRATOR_ID, TepuiError } from '../../../base/primitives/index.js';
import type { JobRun, Operator } from '../../../client/index.js';
import type { JobInput } from '../../../workloads/spec/index.js';
import { withOperator } from '../commands/with-operator.js';
import type { Context } from '../context.js';
import { EXIT } from '../exit.js';
import type { RunDownloads } from '../run/download.js';
import { printable } from '../table.js';
import { GangProgress } from './progress.js';
import { RankOutput, rankTasks } from './rank-output.js';
import { memoryAdvice } from './text.js';
import { watchRun, withPatientOperator } from './watch.js';

/** It keeps `tepui apply --prune` from deleting these jobs. */
const MANAGER = 'run';

/** Runs a gang as a one-off job, and removes the job afterwards. */
export class GangRunner {
  /** Whether the job may exist, with nobody having asked for its removal. */
  leavesJob = false;
  private readonly context: Context;
  private readonly name: string;
  private readonly job: JobInput;
  private readonly downloads: RunDownloads;
  private readonly showsOutput: boolean;
  private readonly leave: AbortController = new AbortController();
  /** Whether the job's user is that of this process, which gives way to the team's user if no policy allows it. */
  private readonly hasDefaultUser: boolean;
  private isInterrupted = false;

  constructor(
    context: Context,
    job: JobInput,
    downloads: RunDownloads,
    showsOutput: boolean,
    hasDefaultUser = false,
  ) {
    this.downloads = downloads;
    this.hasDefaultUser = hasDefaultUser;
    this.context = context;
    this.name = job.name;
    this.job = job;
    this.showsOutput = showsOutput;
  }

  /** Resolves with the exit code. The first Ctrl-C removes the job and waits for its ranks; the second leaves at once. */
  run(upload?: string): Promise<number> {
    return withPatientOperator(this.context, async (operator) => {
      const created = this.create({ ...this.job, upload });
      let forget = (): void => {};
      const cutShort = new Promise<number>((resolve, reject) => {
        forget = this.context.io.onInterrupt(() => {
          if (this.isInterrupted) return resolve(EXIT.interrupted);
          this.isInterrupted = true;
          this.note('stopping the gang and removing its job; press Ctrl-C again to exit at once');
          created.then(() => this.remove(operator)).catch(reject);
        });
      });
      try {
        return await Promise.race([created.then(() => this.follow(operator)), cutShort]);
      } finally {
        forget();
        this.leave.abort();
        if (this.leavesJob)
          this.context.io.err(
            `tepui: job ${this.name} may still exist; \`tepui jobs remove ${this.name}\` stops and deletes it\n`,
          );
      }
    });
  }

  private async create(job: JobInput): Promise<void> {
    const { name, context } = this;
    this.leavesJob = true;
    try {
      const options = { manager: MANAGER, basedOn: [{ name, version: 0 }] };
      const { warnings } = await withOperator(context, ({ services }) => services.apply([job], options));
      for (const { message } of warnings) context.io.err(`warning: ${printable(message)}\n`);
    } catch (cause) {
      if (!(cause instanceof TepuiError) || cause.certainty === 'unknown') throw cause;
      this.leavesJob = false;
      if (cause.code === 'PERMISSION_DENIED' && this.hasDefaultUser && job.user !== undefined)
        return this.create({ ...job, user: undefined });
      if (cause.code !== 'BAD_VERSION') throw withFlagNames(cause);
      throw new TepuiError(
        'USAGE',
        `job ${name} exists: choose another --name, or run \`tepui jobs remove ${name}\``,
        { cause },
      );
    }
    this.note(
      `created job ${name}. Ctrl-C removes it; if this command is killed, it runs on, and \`tepui jobs\` lists it`,
    );
  }

  private async follow(operator: Operator): Promise<number> {
    const { context, name } = this;
    const { signal } = this.leave;
    const { clock } = context.io.ports(context.connection).world;
    const progress = new GangProgress(context, operator.jobs);
    const output = new RankOutput(context, operator, { follow: true, signal });
    let last: JobRun | undefined;
    for await (last of watchRun(context, operator, { job: name, number: 0 }, signal)) {
      if (!this.isInterrupted) await progress.update(last, clock.monotonicMs());
      if (this.showsOutput) output.read(last, rankTasks(last));
    }
    await output.drained();
    if (signal.aborted) return EXIT.interrupted;
    if (this.showsOutput && last !== undefined) this.noteMissedAttempts(last, output);
    const first = last?.state === 'succeeded' ? last.gang?.ranks.slice(0, 1) : undefined;
    const sources = (first ?? []).map(({ taskId }) => ({
      frameworkId: ORCHESTRATOR_ID,
      taskId,
      subdirectory: '',
    }));
    const hasFiles = await this.downloads.fetch(sources, signal);
    const code = this.report(last?.endedMs === 0 ? undefined : last, hasFiles);
    // The result stands even if the job cannot be removed.
    await this.remove(operator).catch(() => undefined);
    return code;
  }

  /** A run lists only its last tasks, so attempts that passed while no master answered can be out of reach. */
  private noteMissedAttempts({ gang, count }: JobRun, output: RankOutput): void {
    for (let attempt = 1; attempt < (gang?.attempt ?? 0); attempt++)
      if (output.countOf(attempt) < count) this.note(`the output of attempt ${attempt} may be incomplete`);
  }

  /** Returns the exit code. Without a run, the job was removed before its result was seen. */
  private report(run: JobRun | undefined, hasFiles: boolean): number {
    const { state = 'stopped', message = 'the job was removed', gang } = run ?? {};
    const failed = state === 'failed' ? gang?.ranks.find((rank) => rank.state === 'failed') : undefined;
    const own = state === 'succeeded' && hasFiles ? EXIT.done : (failed?.exitStatus ?? EXIT.endedBadly);
    const exitStatus = this.isInterrupted ? EXIT.interrupted : own;
    const tasks = gang?.ranks.map(({ index, taskId }) => ({ rank: index, taskId })) ?? [];
    if (this.context.json)
      this.context.print(
        { job: this.name, state, message, failedRank: failed?.index ?? null, tasks, exitStatus },
        () => '',
      );
    if (tasks[0] !== undefined)
      this.note(
        `the files of rank ${tasks[0].rank} stay on its agent for now: \`tepui files list ${tasks[0].taskId}\``,
      );
    this.note(`job ${this.name} ${state}${message === '' ? '' : `: ${message}`}`);
    const advice = memoryAdvice(failed ?? {});
    if (advice !== null) this.note(advice);
    return exitStatus;
  }

  private async remove({ services }: Operator): Promise<void> {
    if (!this.leavesJob) return;
    await services.apply([], { manager: MANAGER, remove: [{ kind: 'job', name: this.name }] });
    this.leavesJob = false;
  }

  private note(text: string): void {
    if (!this.context.json) this.context.io.err(`tepui: ${printable(text)}\n`);
  }
}

/** The masters name the job's key `count`, which is `--instances` here. */
function withFlagNames(cause: TepuiError): TepuiError {
  const message = cause.message.replaceAll(/(?<=: )count(?=: )|(?<=[Ll]ower )count\b/g, '--instances');
  return message === cause.message
    ? cause
    : new TepuiError(cause.code, message, { cause, fields: cause.fields });
}
