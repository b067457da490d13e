import { randomBytes } from 'node:crypto';
import { shellLine } from '../../lib/base/primitives/index.js';
import { exitUnless, inBackground, within5s, type FaultScripts } from './shell.js';

/** A process on a host of the inventory. */
export interface RemoteProcess {
  readonly noun: 'master' | 'agent' | 'task supervisor';
  readonly pid: number;
}

const COMMAND_LINES: Readonly<Record<RemoteProcess['noun'], string>> = {
  master: 'tepui.* master',
  agent: 'tepui.* agent',
  'task supervisor': '/(holder|supervisor)/main\\.js ',
};

/**
 * Returns a script that fails unless the pid belongs to the expected kind of Tepui process, and the script is allowed
 * to signal it.
 */
export function checkProcess({ noun, pid }: RemoteProcess): string {
  const matches = `tr '\\0' ' ' </proc/${pid}/cmdline | ${shellLine(['grep', '-Eq', COMMAND_LINES[noun]])}`;
  return `${exitUnless(matches, `pid ${pid} is no Tepui ${noun} there`)}\nkill -s 0 ${pid}`;
}

/**
 * Returns the scripts of a fault that kills a process. `start` is the command that restarts it, or null if it is
 * restarted automatically.
 */
export function kill(victim: RemoteProcess, start: string | null): FaultScripts {
  const { noun, pid } = victim;
  const isGone = `! grep -Eqs '^State:.[^ZX]' /proc/${pid}/status`;
  return {
    prepare: checkProcess(victim),
    inject: `kill -s KILL ${pid}`,
    confirm: `${within5s(isGone, `the ${noun} still runs`)}\necho pid ${pid} was killed`,
    undo: start === null ? ':' : inBackground(start),
  };
}

export function pause(victim: RemoteProcess): FaultScripts {
  const { noun, pid } = victim;
  const isStopped = `grep -q '^State:.T' /proc/${pid}/status`;
  return {
    prepare: checkProcess(victim),
    inject: `kill -s STOP ${pid}`,
    confirm: `${within5s(isStopped, `the ${noun} is not stopped`)}\necho pid ${pid} was stopped`,
    undo: `kill -s CONT ${pid}`,
  };
}

/**
 * Returns the scripts of a fault that drops packets through an nftables table of its own. The table's text may use
 * shell variables that `prepare` sets.
 */
export function drop(prepare: string, tableText: (table: string) => string): FaultScripts {
  const table = `inet tepui_chaos_${randomBytes(4).toString('hex')}`;
  const hasDropped = `nft list table ${table} | grep -q 'packets [1-9]'`;
  return {
    prepare,
    inject: `nft -f - <<END\n${tableText(table)}\nEND`,
    confirm: `${within5s(hasDropped, 'no packet was dropped')}\necho packets were dropped`,
    undo: `nft delete table ${table}`,
  };
}
