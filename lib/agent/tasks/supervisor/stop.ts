import fs from 'node:fs';
import path from 'node:path';
import type { Stop } from './port.js';

const SHELL = /^(?:(?:a|ba|da|k|z)?sh|busybox)\b/;

/** Whether every process of a container gets the stop signal, and not only its process 1, which has the pid `first`. */
export function signalsAll(stop: Stop | undefined, first: number | undefined): boolean {
  if (stop?.shell === undefined || first === undefined) return stop?.all ?? true;
  try {
    if (!SHELL.test(path.basename(fs.readlinkSync(`/proc/${first}/exe`)))) return false;
    return stop.shell === 'line' || !hasHandler(first, stop.signal);
  } catch {
    // The process has just exited.
    return stop.all;
  }
}

/** Whether a process has a handler for the signal. The kernel discards a signal for which process 1 has none. */
function hasHandler(pid: number, signal: number): boolean {
  const [, mask] = /^SigCgt:\s*(\w+)/m.exec(fs.readFileSync(`/proc/${pid}/status`, 'utf8'))!;
  return ((BigInt(`0x${mask}`) >> BigInt(signal - 1)) & 1n) === 1n;
}
