import { DISK_WORK, ToolError, runTool } from '../../../base/tools/index.js';

/**
 * Measures the bytes or inodes that each tree takes on its disk. `du` walks by descriptor, follows no link and,
 * with -x, enters no other file system. A tree is left out if it is missing, or if a rename in it made `du` give up.
 * Rejects with ENOENT without `du`.
 */
export async function measureTrees(
  roots: readonly string[],
  signal: AbortSignal,
  unit: 'bytes' | 'inodes' = 'bytes',
): Promise<Map<string, number>> {
  const sizes = new Map<string, number>();
  const [flag, factor] = unit === 'bytes' ? ['-k', 1024] : ['--inodes', 1];
  // If `du` gives up at a tree, continue after that tree, so that one task cannot keep the others from being measured.
  for (
    let rest = roots;
    rest.length > 0;
    rest = rest.slice(rest.findLastIndex((root) => sizes.has(root)) + 2)
  )
    for (const [, count, root] of (await walk('du', ['-sx', flag, ...rest], signal)).matchAll(
      /^(\d+)\t(.*)$/gm,
    ))
      sizes.set(root!, factor * Number(count));
  return sizes;
}

/** Measures the bytes of each tree's files that have changed since a time. `find` walks as safely as `du`. */
export async function measureChanges(
  roots: readonly string[],
  sinceMs: number,
  signal: AbortSignal,
): Promise<Map<string, number>> {
  const sizes = new Map<string, number>();
  const changed = ['-xdev', '-mindepth', '1', '-newerct', `@${sinceMs / 1000}`, '-printf', '%k\n'];
  for (const root of roots) {
    const kilobytes = (await walk('find', [root, ...changed], signal)).split('\n');
    sizes.set(root, 1024 * kilobytes.reduce((sum, line) => sum + Number(line), 0));
  }
  return sizes;
}

/** Runs the tool and ignores its exit code: it fails when a file vanishes, but still prints the sizes. */
async function walk(tool: 'du' | 'find', args: readonly string[], signal: AbortSignal): Promise<string> {
  const call = {
    ...DISK_WORK,
    timeoutMs: 600_000,
    env: { PATH: '/usr/bin:/bin' },
    cleanEnv: true,
    cwd: process.cwd(),
    signal,
  };
  return runTool(tool, args, call).then(String, (error: unknown) => {
    if (error instanceof ToolError && error.code !== 'ENOENT') return error.stdout;
    throw error;
  });
}
