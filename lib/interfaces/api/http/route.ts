import type { Action } from '../../../protocol/auth/index.js';
import type { Authority, MesosOperator, MesosScheduler } from '../../../cluster/master/index.js';
import type { ServiceDirectory } from '../../../platform/discovery/index.js';
import type { MetricFamily } from '../../../cluster/metrics/index.js';
import type { RoutePattern } from '../../../protocol/net/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import type { ServedService } from '../services.js';
import type { WordSource } from '../../../cluster/zookeeper/words/index.js';
import type { HttpExchange } from './exchange.js';

/** The parts of a master that routes work with. */
export interface HttpSource {
  readonly replica: Replica;
  /** Without it, every caller may do everything. */
  readonly authority?: Authority;
  /** Null if the ZooKeeper listener is off. */
  readonly zookeeper: WordSource | null;
  readonly mesos: MesosScheduler;
  readonly operator: MesosOperator;
  /** The gRPC services, which `/api/tepui/v1` serves as JSON. */
  readonly services?: readonly ServedService[];
  readonly directory?: ServiceDirectory;
  /** What `/metrics` shows besides the metrics of the process, of Raft and of the ZooKeeper port. */
  readonly metrics?: () => Promise<readonly MetricFamily[]>;
  /** What an agent's own `/metrics` shows. */
  readonly agentMetrics?: (agentId: string, withTasks: boolean) => Promise<string>;
  /** The configuration key `http.jsonp`. */
  readonly jsonp?: boolean;
}

export interface HttpRoute extends Required<RoutePattern> {
  readonly path: string;
  /** Checked before `serve`, which checks the targets. `api.call` stands for the action of the gRPC method. */
  readonly action: Action | 'api.call';
  /**
   * - `public`: served to every request.
   * - `status`: metrics and the like, which are closed to foreign web pages.
   * - `local`: also closed to the users of this host that the listener's `check` refuses.
   * - `guarded`: changes the cluster or shows specs, logs or files, so it is also closed beyond loopback. See `accessRefusal`.
   */
  readonly access: 'public' | 'status' | 'local' | 'guarded';
  /**
   * - `visitor`: requests take turns in the event loop, and the connection may time out or be displaced.
   * - `framework`: requests are served at once, and the connection stays open until the client closes it.
   */
  readonly client: 'visitor' | 'framework';
  /** Must answer through the exchange, now or later. An exception becomes status 500. */
  readonly serve: (exchange: HttpExchange, source: HttpSource) => void | Promise<void>;
}
