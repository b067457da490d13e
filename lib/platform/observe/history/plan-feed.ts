import { createHash, randomUUID } from 'node:crypto';
import { TepuiError, utf8Encode } from '../../../base/primitives/index.js';
import { trafficOwner } from '../../discovery/index.js';
import type { HistoryPlan, RouteOwners } from '../../../workloads/history/index.js';
import type { MasterContext } from '../../../cluster/master/index.js';
import {
  ServiceRecords,
  accessLogTargets,
  splitOwner,
  type OrchestratorView,
} from '../../orchestrator/index.js';
import type { StoreDirectory } from './directory.js';

/** Sends the agents the history stores' addresses and limits, after each probe of the stores. */
export class HistoryPlanFeed {
  private readonly context: MasterContext;
  private readonly view: OrchestratorView;
  private readonly directory: StoreDirectory;
  private readonly waiting: Map<string, (isChanged: boolean) => void> = new Map();
  private stores: HistoryPlan['stores'] = [];
  private digest = '';
  private routes: { revision: number; digest: string; owners: RouteOwners } = {
    revision: -1,
    digest: '',
    owners: {},
  };

  constructor(context: MasterContext, view: OrchestratorView, directory: StoreDirectory) {
    this.context = context;
    this.view = view;
    this.directory = directory;
  }

  /** Starts to follow the probes, and returns a function that stops it. */
  start(): () => void {
    return this.directory.listen(() => this.renew());
  }

  /**
   * Resolves with the encoded `HistoryPlan` once its digest differs from `known`. If the same agent calls again meanwhile,
   * the earlier call rejects.
   */
  async planAfter(agentId: string, known: string): Promise<Uint8Array> {
    while (known === this.digest || this.awaitsFirstProbe()) {
      this.waiting.get(agentId)?.(false);
      if (!(await new Promise<boolean>((resolve) => this.waiting.set(agentId, resolve))))
        throw new TepuiError('INVALID_ARGUMENT', 'the agent has asked for the history stores again');
    }
    const plan: HistoryPlan = {
      digest: this.digest,
      nowMs: this.context.clock.monotonicMs(),
      stores: this.stores,
      ...(!known.endsWith(this.routes.digest) && { routes: this.routes.owners }),
    };
    return utf8Encode(JSON.stringify(plan));
  }

  /** Whether the stores have yet to be probed. Until then, the plan would wrongly tell agents that history is off. */
  private awaitsFirstProbe(): boolean {
    return this.digest === '' && this.directory.stores('logs').length > 0;
  }

  private renew(): void {
    const all = [...this.directory.stores('logs'), ...this.directory.stores('metrics')];
    this.stores = all.map(({ address, state }) => ({
      address: { ...address, readAuthorization: undefined },
      state,
    }));
    const revision = this.view.changedAt();
    if (revision !== this.routes.revision) {
      const owners = this.routeOwners();
      this.routes = {
        revision,
        owners,
        digest: createHash('sha256').update(JSON.stringify(owners)).digest('hex'),
      };
    }
    this.digest = all.length === 0 ? '' : `${randomUUID()} ${this.routes.digest}`;
    for (const wake of this.waiting.values()) wake(true);
    this.waiting.clear();
  }

  private routeOwners(): RouteOwners {
    const world = this.view.world();
    const owners: Record<string, RouteOwners[string]> = {};
    for (const { kind, name } of world.owners().map(splitOwner)) {
      const records = new ServiceRecords(world, name);
      const desired = kind === 'service' ? records.desired() : null;
      if (desired === null || desired.spec.ports.length === 0) continue;
      const targets = JSON.stringify(accessLogTargets(this.context.replica.stateMachine, records));
      owners[trafficOwner({ name, role: desired.spec.role, created_ms: desired.createdMs })] = {
        name,
        targets,
      };
    }
    return owners;
  }
}
