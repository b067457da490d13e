// The systems that the benchmark measures.
import { execFileSync } from 'node:child_process';
import { readFileSync, readdirSync } from 'node:fs';
import { Agent } from 'node:https';
import path from 'node:path';
import { lockOwner } from '../../lib/agent/common/lock.js';
import { agentDirectory } from '../../lib/agent/common/names.js';
import { thisPlatform } from '../../lib/agent/common/platform/index.js';
import type { DevCluster } from '../../test/support/dev-cluster.js';
import { httpGet } from '../../test/support/http-get.js';
import { statFields } from './counts.js';

/** Process ids by the part that the processes play. */
export type Processes = Readonly<Record<string, readonly number[]>>;

export interface Measured {
  /** Call it while the load's executors run. */
  processes(): Processes;
  /** The last index of the Raft log, if the system has one. */
  lastIndex(): Promise<number | undefined>;
}

export interface System extends Measured {
  /** The leader's HTTP address, as a URL. */
  readonly url: string;
}

/** These processes and their descendants, as far as their command lines contain `text`. */
export function descendantsOf(ancestors: readonly number[], text: string = ''): number[] {
  const descends = (pid: number): boolean =>
    pid > 1 && (ancestors.includes(pid) || descends(Number(statFields(pid)[1])));
  return readdirSync('/proc')
    .map(Number)
    .filter((pid) => {
      try {
        return readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(text) && descends(pid);
      } catch {
        // The entry is no process, or the process has exited.
        return false;
      }
    });
}

function executorsOf(ancestors: readonly number[]): number[] {
  return descendantsOf(ancestors, 'tasks/executor-main.js');
}

export async function tepuiSystem(cluster: DevCluster): Promise<System> {
  const { masters, agents, token } = cluster.announcement;
  const leader = cluster.master((await cluster.operator.statusOnceLed()).leader!);
  const { tls } = cluster.connection;
  const url = `${tls === undefined ? 'http' : 'https'}://${leader.http}`;
  const access = tls && { agent: new Agent({ ca: tls.ca }), headers: { authorization: `Bearer ${token}` } };
  const supervisorOf = ({ id }: { readonly id: string }): number | never[] =>
    lockOwner(agentDirectory(path.join(cluster.dir, id)).supervisorLock, thisPlatform())?.pid ?? [];
  return {
    url,
    processes() {
      const supervisors = agents.flatMap(supervisorOf);
      return {
        leader: [leader.pid],
        followers: masters.filter((master) => master !== leader).map(({ pid }) => pid),
        agents: agents.map(({ pid }) => pid),
        supervisors,
        executors: executorsOf(supervisors),
      };
    },
    async lastIndex() {
      const metrics = await httpGet(`${url}/metrics`, access);
      return Number(/^tepui_log_last_index (\d+)/m.exec(metrics)![1]);
    },
  };
}

/** The only process that is measured besides the executors is the one that listens at `url`, if it is on this host. */
export function mesosSystem(url: string): System {
  const sockets = execFileSync('ss', ['-Hltnp', `sport = :${new URL(url).port}`], { encoding: 'utf8' });
  const mesos = [...sockets.matchAll(/pid=(\d+)/g)].slice(0, 1).map(([, pid]) => Number(pid));
  return {
    url,
    processes: () => ({ mesos, executors: executorsOf(mesos) }),
    lastIndex: () => Promise.resolve(undefined),
  };
}
