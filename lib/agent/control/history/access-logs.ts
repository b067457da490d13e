import fs from 'node:fs';
import path from 'node:path';
import { index, type Clock } from '../../../base/primitives/index.js';
import { logOrigin, type RouteOwners, type SourceFields } from '../../../workloads/history/index.js';
import {
  FileLog,
  fileStamp,
  type LogFiles,
  type LogFileSegment,
  type Shipper,
} from '../../../workloads/history/ship/index.js';
import { openConfined, readAt } from '../../common/confined/index.js';
import type { SandboxRecord } from '../../tasks/logs/records.js';

/** The sandbox directory of a load balancer's access logs, named `OWNER.OFFSET`. It moves to the task that replaces this one. */
const DIRECTORY = 'routes.access';

/** The access logs of one load balancer service on this agent. Each log belongs to the service that received the requests. */
export class AccessLogs {
  readonly sandboxes: Set<SandboxRecord> = new Set();
  private readonly balancer: string;
  private readonly agent: Pick<SourceFields, 'agentId' | 'host'>;
  private readonly clock: Clock;
  private readonly logs: Map<string, FileLog> = new Map();
  private readonly offsets: Map<string, Set<number>> = new Map();
  private sandbox = '';
  private routes: RouteOwners = {};

  constructor(balancer: string, agent: Pick<SourceFields, 'agentId' | 'host'>, clock: Clock) {
    this.balancer = balancer;
    this.agent = agent;
    this.clock = clock;
  }

  /** Looks for new and deleted logs. A log is shipped only once `routes`, from the masters, names its owner. */
  scan(shipper: Shipper, routes: RouteOwners): void {
    this.routes = routes;
    const supervisor = [...this.sandboxes]
      .sort((a, b) => Number(a.ended) - Number(b.ended))
      .find(({ directory }) => fs.existsSync(path.join(directory, DIRECTORY)));
    // The directory may be moving to the next task's sandbox, so do not treat its logs as deleted.
    if (supervisor === undefined && this.sandboxes.size > 0) return;
    const names = supervisor === undefined ? [] : fs.readdirSync(path.join(supervisor.directory, DIRECTORY));
    this.sandbox = supervisor?.directory ?? '';
    this.offsets.clear();
    for (const name of names) {
      const [, owner, offset] = /^(\w+)\.(\d+)$/.exec(name) ?? [];
      if (owner !== undefined) index(this.offsets, owner, Number(offset));
    }
    for (const [owner, log] of this.logs) {
      if (this.offsets.has(owner)) continue;
      log.deleting();
      shipper.retire(log);
      this.logs.delete(owner);
    }
    for (const owner of this.offsets.keys()) {
      if (this.logs.has(owner) || !Object.hasOwn(routes, owner)) continue;
      const log = new FileLog(this.filesOf(owner, routes[owner]!), this.clock);
      this.logs.set(owner, log);
      shipper.add(log);
    }
  }

  private filesOf(owner: string, route: RouteOwners[string]): LogFiles {
    const offsets = (): number[] => [...(this.offsets.get(owner) ?? [])].sort((a, b) => a - b);
    // Look the route up each time, because the log's readers depend on the tasks that the service has now.
    const fields = (): SourceFields => {
      route = this.routes[owner] ?? route;
      return { source: 'access', kind: 'service', ...route, ...this.agent };
    };
    return {
      origin: logOrigin(this.agent.host ?? '', this.balancer, owner),
      get fields() {
        return fields();
      },
      hasRunningOffsets: true,
      stamp: () => fileStamp(`${this.sandbox}/${DIRECTORY}/${owner}.${offsets().at(-1)}`),
      withSegments: (use) =>
        use(
          offsets()
            .map((offset) => this.segmentOf(owner, offset))
            .filter(({ size }) => size > 0),
        ),
      timeOf: (line) => Number(line.slice(line.lastIndexOf('\t') + 1)),
    };
  }

  /** Describes one file of a log. A log has up to 64 files, so each is open only during a read. */
  private segmentOf(owner: string, file: number): LogFileSegment {
    const relative = `${DIRECTORY}/${owner}.${file}`;
    const { size, mtimeMs } = fs.lstatSync(path.join(this.sandbox, relative));
    const read: LogFileSegment['read'] = (offset, maxBytes) => {
      const open = openConfined({ directory: this.sandbox, volumes: [] }, relative);
      if (open === null) throw new Error(`${relative} is gone`);
      try {
        // Mark each file's start as a restart, since after a crash the previous file may end in a partial line.
        const marks = [{ offset: 0, time_ms: 0, restart: offset === 0 }];
        return { data: readAt(open, offset, Math.min(maxBytes, size - offset)), marks };
      } finally {
        fs.closeSync(open.fd);
      }
    };
    return { file, size, changedMs: mtimeMs, read };
  }
}
