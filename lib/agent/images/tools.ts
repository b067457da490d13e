import { execFile } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import type { ContainerSettings } from './settings.js';

export interface ToolCall {
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
  readonly input?: string;
  readonly signal?: AbortSignal;
  readonly timeoutMs?: number;
  readonly onSpawn?: (pid: number) => void;
}

const MOST_OUTPUT_BYTES = 4 << 20;

/** The agent's PATH, and the directories in which Debian keeps runc and iptables. */
export function toolPath(): string {
  return `${process.env['PATH'] ?? '/usr/bin:/bin'}:/usr/sbin:/sbin`;
}

export function findTool(
  name: string,
  directories: readonly string[] = toolPath().split(':'),
): string | undefined {
  return directories
    .filter((directory) => path.isAbsolute(directory))
    .map((directory) => path.join(directory, name))
    .find(isProgram);
}

function isProgram(file: string): boolean {
  try {
    const stats = fs.statSync(file, { throwIfNoEntry: false });
    return stats?.isFile() === true && (stats.mode & 0o111) !== 0;
  } catch {
    return false;
  }
}

export function findRuntime({ runtime }: ContainerSettings): string | undefined {
  return runtime === undefined ? (findTool('runc') ?? findTool('crun')) : findTool(runtime);
}

/** Why this agent cannot run images, with the remedy. Tools may be installed while the agent runs. */
export function imageObstacle(settings: ContainerSettings): string | undefined {
  if (process.platform !== 'linux') return 'images need an agent on Linux';
  const missing = findTool('skopeo') === undefined ? ['skopeo'] : [];
  if (findRuntime(settings) === undefined) missing.unshift(settings.runtime ?? 'runc (or crun)');
  const remedies = [
    ...(missing.length > 0 ? [`install ${missing.join(', ')} on its host`] : []),
    ...(process.getuid?.() === 0 ? [] : ['run it as root']),
  ];
  return remedies.length === 0 ? undefined : `this agent cannot run images: ${remedies.join(', and ')}`;
}

/** Resolves with its stdout. Settles only after the process has exited. No shell is involved. */
export function runTool(file: string, args: readonly string[], call: ToolCall = {}): Promise<Buffer> {
  const { cwd = '/', env, input, signal, timeoutMs = 0 } = call;
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const options = {
      cwd,
      env: { ...process.env, PATH: toolPath(), ...env },
      encoding: 'buffer',
      maxBuffer: MOST_OUTPUT_BYTES,
      timeout: timeoutMs,
      killSignal: 'SIGKILL',
    } as const;
    const kill = (): void => void child.kill('SIGKILL');
    const child = execFile(file, args, options, (error, stdout, stderr) => {
      signal?.removeEventListener('abort', kill);
      if (error === null) return resolve(stdout);
      const said =
        complaintIn(stdout.toString(), stderr.toString()) || `ended with ${error.code ?? error.signal}`;
      reject(
        signal?.aborted === true ? (signal.reason as Error) : new Error(`${path.basename(file)}: ${said}`),
      );
    });
    signal?.addEventListener('abort', kill);
    if (child.pid !== undefined) call.onSpawn?.(child.pid);
    child.stdin?.on('error', () => {}).end(input);
  });
}

/** CNI plug-ins fail with JSON on stdout, and skopeo with `msg="…"` on stderr. nft goes on to quote and underline its input. */
function complaintIn(stdout: string, stderr: string): string {
  const lines = stderr.trim().split('\n');
  const last = /^[ ^~]+$/.test(lines.at(-1)!) ? lines[0]! : lines.at(-1)!;
  const message = /"msg": *"(.*?)(?<!\\)"/.exec(stdout)?.[1] ?? /msg="(.*)"/.exec(last)?.[1];
  // skopeo blames the name for whatever its registry answers.
  return message?.replaceAll('\\"', '"').replace(/^Error parsing image name "[^"]*": /, '') ?? last;
}
