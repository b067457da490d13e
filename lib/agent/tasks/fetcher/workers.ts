import { spawn, type ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { Semaphore, demoteIfLong } from '../../../base/tools/index.js';
import { systemTool } from '../../common/platform/system-tools.js';
import type { CopyJob, Job, FetchReport } from './job.js';

/** The only environment variables that a worker inherits. It runs as the task's user, who must not see the others. */
const INHERITED = ['NODE_EXTRA_CA_CERTS', 'NODE_USE_SYSTEM_CA', 'SSL_CERT_FILE', 'SSL_CERT_DIR'];
const NODE_FLAGS = ['--max-old-space-size=256'];

export interface FetchRun {
  readonly job: Job;
  readonly cwd: string;
  readonly view?: string | undefined;
  /** The descriptors to pass to the worker, where they are numbered from `FIRST_CACHE_FD`. */
  readonly fds: readonly number[];
  readonly signal: AbortSignal;
  /** Called when the worker begins with a URI. */
  readonly onStarted?: (label: string) => void;
}

type Done = Extract<FetchReport, { kind: 'done' }>;

/** Runs each job in a process of its own, a limited number at once, in order of arrival. */
export class Workers {
  private readonly permits: Semaphore;

  constructor(concurrency: number) {
    this.permits = new Semaphore(concurrency);
  }

  /** Runs a job. Settles only after the process has exited, even if `signal` aborts it. */
  run(run: FetchRun): Promise<Done> {
    return this.permits.run(() => runProcess(run), run.signal);
  }
}

/** Starts a worker process with the program `worker/NAME.js`. */
export function startWorker(
  name: 'main' | 'copier',
  cwd: string,
  fds: readonly number[],
  view?: string,
): ChildProcess {
  const main = fileURLToPath(new URL(`./worker/${name}.js`, import.meta.url));
  // Entering a mount namespace resets the working directory.
  const enter =
    view === undefined ? [] : [systemTool('nsenter')!, `--mount=${view}/mnt`, systemTool('env')!, '-C', cwd];
  const [file, ...args] = [...enter, process.execPath, ...NODE_FLAGS, main];
  return spawn(file, args, {
    cwd,
    env: Object.fromEntries(INHERITED.map((variable) => [variable, process.env[variable]])),
    // Use a separate process group, or Ctrl-C in the agent's terminal would kill the worker and fail the download.
    detached: true,
    stdio: ['ignore', 'ignore', 'ignore', 'ipc', ...fds],
  });
}

function runProcess({ job, cwd, view, fds, signal, onStarted }: FetchRun): Promise<Done> {
  const child = startWorker('main', cwd, fds, view);
  demoteIfLong(child);
  return runJob(child, job, signal, onStarted);
}

/** Sends the job to the worker. Settles when the worker has exited, or has finished a `CopyJob`. An abort kills the worker. */
export async function runJob(
  child: ChildProcess,
  job: Job | CopyJob,
  signal: AbortSignal,
  onStarted: FetchRun['onStarted'],
): Promise<Done> {
  const kill = (): void => void child.kill('SIGKILL');
  signal.addEventListener('abort', kill, { once: true });
  const listeners: [event: string, listener: Parameters<ChildProcess['off']>[1]][] = [];
  const on = (...listener: (typeof listeners)[number]): void => {
    listeners.push(listener);
    child.on(...listener);
  };
  try {
    return await new Promise((resolve, reject) => {
      let last: FetchReport | undefined;
      on('message', (report: FetchReport) => {
        last = report;
        if (report.kind === 'started') onStarted?.(report.label);
        if (report.kind === 'done' && 'inputs' in job && !signal.aborted) resolve(report);
      });
      on('error', (error: Error) => {
        if (child.pid === undefined) reject(new Error(`cannot start a fetcher process: ${error.message}`));
      });
      on('close', (code: number | null, killedBy: string | null) => {
        if (signal.aborted) reject(signal.reason);
        else if (last?.kind === 'done') resolve(last);
        else if (last?.kind === 'failed') reject(new Error(last.cause));
        else reject(new Error(`the fetcher process exited with ${killedBy ?? `code ${code}`}`));
      });
      if (child.pid !== undefined) child.send(job);
    });
  } finally {
    signal.removeEventListener('abort', kill);
    for (const listener of listeners) child.off(...listener);
  }
}
