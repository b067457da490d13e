import type { Readable, Writable } from 'node:stream';
import { ToolError, startTool } from '../../../../base/tools/index.js';

/**
 * The limits for `btrfs send` and `receive`. They are generous, since each also waits for the other, and for the
 * network.
 */
const LIMITS = { stallMs: 600_000, timeoutMs: Infinity } as const;

export interface StreamProcess {
  readonly input: Writable;
  readonly output: Readable;
  /** Resolves when the process has exited: with null after a success, or else with its error message. */
  readonly failure: Promise<string | null>;
  /** Kills the process, and waits for its exit. */
  stop(): Promise<void>;
}

export function startBtrfs(verb: 'send' | 'receive', args: readonly string[]): StreamProcess {
  const tool = startTool('btrfs', [verb, ...args], { ...LIMITS, cleanEnv: true });
  const failure = tool.failure.then((error) => {
    if (error === null) return null;
    const said = error instanceof ToolError ? /ERROR: (.*)/.exec(error.stderr)?.[1] : undefined;
    return `btrfs ${verb}: ${said ?? error.message.replace(/^btrfs:? /, '')}`;
  });
  const stop = async (): Promise<void> => {
    tool.kill();
    await failure;
  };
  return { input: tool.child.stdin, output: tool.child.stdout, failure, stop };
}
