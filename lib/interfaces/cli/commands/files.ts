import type { Command } from 'commander';
import { TepuiError } from '../../../base/primitives/index.js';
import type { Operator, TaskFiles } from '../../../client/index.js';
import { fileModeText, toMilliseconds } from '../../../protocol/wire/index.js';
import { wholeNumber, type Context, type CommandRunner } from '../context.js';
import { EXIT } from '../exit.js';
import { findUnlistedAttempt } from '../find-attempt.js';
import { addTaskArgument, findTask, type TaskFlags } from '../find-task.js';
import { count, table } from '../table.js';
import { DIAGNOSIS_MS } from '../trouble.js';
import { untilInterrupted, withOperator } from './with-operator.js';

export interface LogsFlags extends TaskFlags {
  readonly stderr?: boolean;
  readonly follow?: boolean;
  readonly tail?: string;
}

/** Long enough for the restart of an agent. */
export const FOLLOW_TIMEOUT_MS = 60_000;

export function addLogFlags(command: Command): Command {
  return command
    .option('--stderr', 'print stderr instead of stdout')
    .option('-f, --follow', 'keep printing until the task exits')
    .option('--tail <lines>', 'start this many lines before the end');
}

export function addFiles(program: Command, run: CommandRunner): void {
  const files = program.command('files').description("List and download the files in a task's sandbox");
  addTaskArgument(files.command('list').description('List a directory of the sandbox'))
    .argument('[path]', 'relative to the sandbox', '.')
    .action((task: string, path: string, flags: TaskFlags) =>
      run(flags, (context) =>
        withFiles(context, named(context, task), (found) => list(context, found, path)),
      ),
    );
  addTaskArgument(files.command('show').description('Write a file of the sandbox to stdout'))
    .argument('<path>', 'relative to the sandbox')
    .action((task: string, path: string, flags: TaskFlags) =>
      run(flags, (context) =>
        withFiles(context, named(context, task), (found) => copy(context, found.download(path), 'base64')),
      ),
    );
}

type OpenFiles = (operator: Operator, timeoutMs: number) => Promise<TaskFiles>;

function named({ flags }: Context<TaskFlags>, text: string): OpenFiles {
  return async (operator, timeoutMs) => {
    const { frameworkId, id } = await findTask(operator, text, flags).catch((error: unknown) =>
      findUnlistedAttempt(operator, text, flags, error),
    );
    return operator.taskFiles(frameworkId, id, timeoutMs);
  };
}

export function printLogs(context: Context<LogsFlags>, open: OpenFiles): Promise<number> {
  return withFiles(context, open, (files) => copyLogs(context, files));
}

/** One stream of one task, unchanged. */
export function copyLogs(context: Context<LogsFlags>, files: TaskFiles): Promise<void> {
  const { stderr = false, follow = false, tail } = context.flags;
  const options = {
    stderr,
    follow,
    ...(tail === undefined ? {} : { tailLines: wholeNumber('--tail', tail, 0) }),
    onTailCut: () =>
      context.io.err(
        'tepui: the last lines are too large for --tail, so fewer follow; omit --tail to get all output\n',
      ),
    onSkipped: () => context.io.err('tepui: some output was deleted by rotation before it was read\n'),
  };
  return copy(context, files.logs(options), 'text');
}

export function waitLimitMs({ timeoutMs, flags }: Context<LogsFlags>): number {
  return Math.max(timeoutMs, flags.follow === true ? FOLLOW_TIMEOUT_MS : 0);
}

function withFiles(
  context: Context<LogsFlags>,
  open: OpenFiles,
  action: (files: TaskFiles) => Promise<void>,
): Promise<number> {
  return withOperator(context, async (operator) => {
    const files = await open(operator, waitLimitMs(context));
    try {
      return await untilInterrupted(context, () => action(files).then(() => EXIT.done));
    } catch (error) {
      // The masters pass each call on to the agent, so a silent agent looks like silent masters.
      const isSilent = error instanceof TepuiError && error.code === 'NO_LEADER';
      if (!isSilent || (await operator.status(DIAGNOSIS_MS)).leader === null) throw error;
      const message = "the task's agent did not answer in time; `tepui agents` shows its state";
      throw new TepuiError('UNREACHABLE', message, { cause: error });
    }
  });
}

/** With --json, each piece is a line with the one field `as`. */
async function copy(
  { io, json }: Context,
  pieces: AsyncIterable<Uint8Array>,
  as: 'text' | 'base64',
): Promise<void> {
  const decoder = new TextDecoder();
  for await (const data of pieces) {
    if (!json) io.outBytes(data);
    else
      io.out(
        `${JSON.stringify({ [as]: as === 'text' ? decoder.decode(data, { stream: true }) : Buffer.from(data).toString('base64') })}\n`,
      );
    await io.outDrained();
  }
}

async function list(context: Context, files: TaskFiles, directory: string): Promise<void> {
  const items = (await files.list(directory)).map(({ path, mode = 0, size, mtime, uid }) => ({
    path,
    mode: fileModeText(mode),
    uid: Number(uid),
    sizeBytes: Number(size),
    modifiedAtMs: mtime === undefined ? 0 : toMilliseconds(mtime),
  }));
  const columns = [
    { title: 'MODE' },
    { title: 'UID', right: true },
    { title: 'BYTES', right: true },
    { title: 'MODIFIED' },
    { title: 'PATH' },
  ];
  const time = (ms: number): string => new Date(ms).toISOString().replace(/\.\d+/, '');
  context.print({ items }, () =>
    table(
      columns,
      items.map((one) => [one.mode, String(one.uid), count(one.sizeBytes), time(one.modifiedAtMs), one.path]),
    ),
  );
}
