// Keeps restic from following symlinks. It walks by path, so as root it would save the host's files if a task swapped a
// directory for a symlink meanwhile.
import { fileURLToPath } from 'node:url';
import { runTool } from '../../../base/tools/index.js';

const MAIN = fileURLToPath(new URL('./confine-main.js', import.meta.url));

/** Returns a command prefix under which no symlink in `directory` is followed. It is empty for an agent without root. */
export function noSymlinksWrapper(directory: string, mountPoint: string): string[] {
  return process.getuid?.() === 0 ? [process.execPath, MAIN, directory, mountPoint] : [];
}

/** Returns why `noSymlinksWrapper` does not work on this host, or null if it works. */
export async function confinementObstacle(directory: string): Promise<string | null> {
  const [program, ...args] = noSymlinksWrapper(directory, directory);
  try {
    if (program !== undefined) await runTool(program, [...args, 'true'], { cleanEnv: true });
    return null;
  } catch (error) {
    return (error as { stderr?: string }).stderr?.trim() || String(error);
  }
}
