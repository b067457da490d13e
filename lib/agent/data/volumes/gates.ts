// A gate is a closed directory around a shared volume, which keeps the host's users out. Other volumes do that with
// their own mode, but a shared volume's containers choose its mode, as in Docker.
import path from 'node:path';

const GATE = '.gate';
const CONTENT = 'data';

/** The volume's directory, given the path that it would have without a gate. */
export function behindGate(plain: string): string {
  return path.join(plain + GATE, CONTENT);
}

export function isGate(directory: string): boolean {
  return /@\d+$/.test(directory.slice(0, -GATE.length)) && directory.endsWith(GATE);
}

/** Returns the volume's gate, or undefined if it has none. */
export function findGate(volume: string): string | undefined {
  const parent = path.dirname(volume);
  return isGate(parent) && path.basename(volume) === CONTENT ? parent : undefined;
}

/** The reverse of `behindGate`. */
export function withoutGate(volume: string): string {
  return findGate(volume)?.slice(0, -GATE.length) ?? volume;
}
