import type { Enclosure } from '../../../common/confined/index.js';
import { EXEC_HELPER_MAIN } from '../../../common/programs.js';
import type { ProcessCommand, SpawnOrder } from '../port.js';

/** The settings that the exec helper (`main.ts`) applies to its own process before it executes the command. */
export type Setup = Pick<
  SpawnOrder,
  | 'file'
  | 'sandbox'
  | 'workingDir'
  | 'hostname'
  | 'uid'
  | 'gid'
  | 'groups'
  | 'mark'
  | 'rlimits'
  | 'cgroups'
  | 'view'
  | 'namespaces'
  | 'mounts'
  | 'noNewPrivs'
> & {
  /** The descriptor to which a failure is written as JSON. A successful exec closes it. Default: failures go to stderr. */
  readonly reportFd?: number;
  /** Set for a drill, whose helper starts in its own namespaces. */
  readonly enclosure?: Enclosure;
};

export const SETUP_VARIABLE = 'TEPUI_SETUP';
/** The prefix that hides the command's variables, such as LD_PRELOAD, from the exec helper, which may run as root. */
export const VARIABLE_PREFIX = 'T_';

/** Returns the files of all namespaces to enter. Each is named after its kind of namespace, as in /proc/PID/ns. */
export function namespaceFiles({
  namespaces = [],
  view,
}: Pick<SpawnOrder, 'namespaces' | 'view'>): readonly string[] {
  return view === undefined ? namespaces : [...namespaces, `${view}/ipc`, `${view}/mnt`];
}

/** Returns a command that runs the exec helper, which applies the order's isolation and user, and executes its command. */
export function throughHelper(order: SpawnOrder, reportFd?: number, enclosure?: Enclosure): ProcessCommand {
  const { file, sandbox, uid, gid, groups, mark, rlimits, cgroups, namespaces, mounts, noNewPrivs } = order;
  const setup = {
    file,
    sandbox,
    workingDir: order.workingDir,
    hostname: order.hostname,
    uid,
    gid,
    groups,
    mark,
    rlimits,
    cgroups,
    view: order.view,
    namespaces,
    mounts,
    noNewPrivs,
    reportFd,
    enclosure,
  };
  const hidden = Object.entries(order.env).map(([name, value]) => [VARIABLE_PREFIX + name, value] as const);
  return {
    file: process.execPath,
    // Until `execvp`, each of Node's threads counts towards the task's limits on processes.
    argv: [process.execPath, '--v8-pool-size=1', EXEC_HELPER_MAIN, ...order.argv],
    env: { ...Object.fromEntries(hidden), [SETUP_VARIABLE]: JSON.stringify(setup), UV_THREADPOOL_SIZE: '1' },
  };
}

/**
 * Rewrites an order so that the supervisor starts the helper as its own user, and the helper applies the rest. A
 * command that cannot be executed then exits with 126 or 127.
 */
export function withOwnHelper(order: SpawnOrder, enclosure?: Enclosure): SpawnOrder {
  const { uid, gid, workingDir: _, view: _view, ...rest } = order;
  return {
    ...(uid === undefined || gid === undefined ? {} : { owner: { uid, gid } }),
    ...rest,
    ...throughHelper({ ...order, cgroups: [] }, undefined, enclosure),
    groups: [],
    rlimits: [],
    namespaces: [],
    mounts: [],
  };
}
