import { randomBytes } from 'node:crypto';
import type { MemberStatus } from '../../lib/client/index.js';
import type { Fault } from '../faults/fault.js';
import { SOME_PACKETS, dropTable } from '../faults/packets.js';
import type { FaultKind, PlannedFault } from '../faults/plan.js';
import type { Host } from './inventory.js';
import { armUndo, inBackground, runOn } from './shell.js';

/** A fault expires so long after its planned end. */
export const GRACE_SECONDS = 20;

/** Shell scripts for the victim's host. `confirm` fails unless the fault took effect, and prints the proof. */
interface Scripts {
  readonly inject: string;
  readonly confirm: string;
  readonly undo: string;
}

interface Target {
  readonly host: Host;
  readonly pid: number;
  readonly peerPorts: readonly string[];
}

/** Fails unless the pid is that of a master on this host. */
export function isMaster(pid: number): string {
  return `tr '\\0' ' ' </proc/${pid}/cmdline | grep -Eq 'tepui.* master' || { echo pid ${pid} is no Tepui master there >&2; exit 1; }`;
}

function within5s(condition: string, otherwise: string): string {
  return `n=50; until ${condition}; do n=$((n - 1)); [ $n -gt 0 ] || { echo ${otherwise} >&2; exit 1; }; sleep 0.1; done`;
}

function kill({ host, pid }: Target): Scripts {
  const isGone = `! grep -Eqs '^State:.[^ZX]' /proc/${pid}/status`;
  return {
    inject: `${isMaster(pid)}\nkill -s KILL ${pid}`,
    confirm: `${within5s(isGone, 'the master still runs')}\necho pid ${pid} was killed`,
    undo: inBackground(host.start!),
  };
}

function pause({ pid }: Target): Scripts {
  return {
    inject: `${isMaster(pid)}\nkill -s STOP ${pid}`,
    confirm: `${within5s(`grep -q '^State:.T' /proc/${pid}/status`, 'the master is not stopped')}\necho pid ${pid} was stopped`,
    undo: `kill -s CONT ${pid}`,
  };
}

/** Drops packets of the masters' peer ports only, in a table of its own: ssh and clients are not affected. */
function drop(hooks: readonly string[], which: string): (target: Target) => Scripts {
  return ({ peerPorts }) => {
    const table = `inet tepui_chaos_${randomBytes(4).toString('hex')}`;
    const dropped = `nft list table ${table} | grep -o 'packets [0-9]*' | awk '{ n += $2 } END { print n + 0 }'`;
    return {
      inject: `nft -f - <<'END'\n${dropTable(table, hooks, peerPorts, which)}\nEND`,
      confirm: `${within5s(`[ "$(${dropped})" -gt 0 ]`, 'no packet was dropped')}\necho "$(${dropped}) packets were dropped"`,
      undo: `nft delete table ${table}`,
    };
  };
}

const isolate = drop(['input', 'output'], '');

/** None of these touches data. */
export const REMOTE_FAULTS: Readonly<Partial<Record<FaultKind, (target: Target) => Scripts>>> = {
  'kill-leader': kill,
  'kill-one': kill,
  'pause-leader': pause,
  'pause-one': pause,
  'isolate-leader': isolate,
  'isolate-one': isolate,
  'packet-loss': drop(['input'], SOME_PACKETS),
};

export function needsNftables(kind: FaultKind): boolean {
  return kind.startsWith('isolate-') || kind === 'packet-loss';
}

export function remoteFault(
  { kind, durationMs }: PlannedFault,
  host: Host,
  members: readonly MemberStatus[],
): Fault {
  const { pid } = members.find(({ id }) => id === host.master)!;
  const peerPorts = [...new Set(members.flatMap(({ peer }) => /\d+$/.exec(peer ?? '') ?? []))];
  const { inject, confirm, undo } = REMOTE_FAULTS[kind]!({ host, pid, peerPorts });
  let undoNow = (): Promise<void> => Promise.resolve();
  return {
    victims: [host.master],
    async inject() {
      undoNow = await armUndo(host, undo, Math.ceil(durationMs / 1000) + GRACE_SECONDS);
      await runOn(host, inject);
    },
    async heal() {
      try {
        return await runOn(host, confirm);
      } finally {
        await undoNow();
      }
    },
  };
}
