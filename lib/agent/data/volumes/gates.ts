// A gate is a closed directory around a shared volume, which keeps the host's users out. Other volumes do that with
// their own mode, but a shared volume's containers choose its mode, as in Docker.
import path from 'node:path';

const GATE = '.gate';
const CONTENT = 'data';

/** Returns a shared volume's directory inside its gate (a closed parent directory), given its path without one. */
export function behindGate(plain: string): string {
  return path.join(plain + GATE, CONTENT);
}

export function isGate(directory: string): boolean {
  return /@\d+$/.test(directory.slice(0, -GATE.length)) && directory.endsWith(GATE);
}

/** Returns the closed directory around a shared volume, or undefined for a volume that has none. */
export function findGate(volume: string): string | undefined {
  const parent = path.dirname(volume);
  return isGate(parent) && path.basename(volume) === CONTENT ? parent : undefined;
}

/** Returns the path that a volume would have without its gate, the closed directory around a shared volume. */
export function withoutGate(volume: string): string {
  return findGate(volume)?.slice(0, -GATE.length) ?? volume;
}
