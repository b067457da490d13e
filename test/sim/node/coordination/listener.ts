import type { Server } from 'node:net';
import { ZooKeeperListener } from '../../../../lib/cluster/zookeeper/listener.js';
import type { Logger, Random } from '../../../../lib/base/primitives/index.js';
import { encodeReport } from '../../../../lib/cluster/master/index.js';
import type { RaftReplica } from '../../../../lib/consensus/replica/index.js';
import type { DataDirectory } from '../../../../lib/consensus/storage/index.js';
import type { Host } from '../host.js';
import type { SimSocket } from './socket.js';

/** Session timeouts (ms) that are granted: shorter than usual, so that sessions end within a run. */
export const TIMEOUTS_MS = { least: 1_000, most: 10_000 } as const;

/** The real ZooKeeper listener of one process. Nobody dials it: connections are handed to it. */
export class SessionListenerPort {
  readonly listener: ZooKeeperListener;
  private readonly server: Server;

  constructor(host: Host, member: RaftReplica, directory: DataDirectory, random: Random, logger: Logger) {
    this.listener = new ZooKeeperListener({
      ports: [{ host: '', port: 0 }],
      replica: member,
      node: () => directory.identity.nodeId,
      clock: host,
      random,
      logger,
      every: (ms, callback) => every(host, ms, callback),
      limits: { minTimeoutMs: TIMEOUTS_MS.least, maxTimeoutMs: TIMEOUTS_MS.most },
      report: (sessions) =>
        member.reportLiveness(encodeReport({ agents: [], frameworks: [], sessions: [...sessions] })),
    });
    this.server = (this.listener.ports[0] as unknown as { readonly server: Server }).server;
    Object.assign(this.server, {
      listen: (_port: number, _host: string, _backlog: number, done: () => void) => done(),
    });
  }

  async start(): Promise<void> {
    await this.listener.start();
  }

  accept(socket: SimSocket): void {
    this.server.emit('connection', socket.socket);
  }
}

function every(host: Host, ms: number, callback: () => void): () => void {
  let timer = host.after(ms, fire);
  function fire(): void {
    timer = host.after(ms, fire);
    callback();
  }
  return () => timer.cancel();
}
