// Two teams on a simulated cluster, and where the real load balancer's plan and the real resolvers send their clients.
import assert from 'node:assert/strict';
import { ShortNames } from '../../../../../lib/agent/network/names/short-names.js';
import { clusterServices, type TaskNameIdentity } from '../../../../../lib/agent/network/names/view.js';
import { FULL_ACCESS, Permissions, type Access } from '../../../../../lib/protocol/auth/index.js';
import { TepuiError } from '../../../../../lib/base/primitives/index.js';
import {
  withGroupRoutes,
  planBalancer,
  type BalancerPlan,
} from '../../../../../lib/platform/discovery/balancer/index.js';
import { describeService } from '../../../../../lib/platform/discovery/describe.js';
import type { Caller } from '../../../../../lib/protocol/net/index.js';
import {
  ServiceRecords,
  orchestratorHandlers,
  serviceNames,
} from '../../../../../lib/platform/orchestrator/index.js';
import type { api } from '../../../../../lib/protocol/wire/index.js';
import { Fleet } from '../../../../sim/services/fleet.js';
import { RANGES } from '../../../../support/cluster-catalogue.js';

export const NEVER_READY = { command: 'serve start=never' };
/** Virtual time in which a deployment completes and its watch ends. */
export const SETTLE_MS = 90_000;

export function service(role: string, name: string, more: object = {}) {
  return {
    name,
    role,
    user: `svc-${role}`,
    command: 'serve',
    cpus: 0.01,
    ready: { command: 'true' },
    ...more,
  };
}

export function routed(role: string, name: string, lb: object | undefined, more: object = {}) {
  return service(role, name, { ports: [{ name: 'http', lb }], ...more });
}

/** It has no instances, since simulated agents do not join the network. */
export function inNetwork(role: string, name: string, more: object = {}) {
  return service(role, name, { network: 'cluster', instances: 0, allowFrom: { anyRole: true }, ...more });
}

/** A team with the policy of the guide, or `admin`. */
export function callerOf(team: string): Caller {
  const permissions = new Permissions(
    [
      { actions: ['framework', 'service.*', 'job.*'], roles: [team], users: [`svc-${team}`] },
      { actions: ['secret.use'], secrets: [`${team}/*`] },
    ],
    team,
  );
  const limited: Access = {
    ...FULL_ACCESS,
    principal: { name: team, kind: 'token', groups: [] },
    allows: (action, target) => permissions.allows(action, target),
    allowsAll: () => false,
    check(action, target) {
      if (!permissions.allows(action, target)) throw new TepuiError('PERMISSION_DENIED', `no ${action}`);
    },
  };
  return {
    peer: '',
    certificate: null,
    access: team === 'admin' ? FULL_ACCESS : limited,
    metadata: () => null,
  };
}

export class Teams extends Fleet {
  get leader() {
    return this.masters.leader!;
  }

  /** Gives the warnings. Each call is planned as if by a master of its own. */
  async apply(
    team: string,
    inputs: object | object[],
    more: Partial<api.ApplyRequest> = {},
  ): Promise<string> {
    const { replica, view, host } = this.leader;
    const specs = [inputs].flat().map((one) => ({ json: JSON.stringify(one), keep_manager: false }));
    const flags = { prune: false, dry_run: false, strict: false, abandon_volumes: true };
    const { warnings } = (await orchestratorHandlers({ replica, view, clock: host, timers: host }).apply(
      { specs, remove: [], manager: '', ...flags, ...more },
      callerOf(team),
    )) as api.ApplyReply;
    return warnings.map(({ name, message }) => `${name}: ${message}`).join('\n');
  }

  async deploy(team: string, inputs: object | object[]): Promise<void> {
    await this.apply(team, inputs);
    await this.time.sleep(SETTLE_MS);
  }

  async undo(team: string, name: string, version = 0): Promise<void> {
    await this.leader.api.undoService({ name, version, abandon_volumes: true }, callerOf(team));
  }

  async remove(team: string, name: string): Promise<void> {
    await this.leader.api.deleteService({ name, delete_volumes: true }, callerOf(team));
  }

  async failOver(): Promise<void> {
    this.masters.failOver('crash', 100);
    await this.time.sleep(1000);
  }

  records(name: string): ServiceRecords {
    return new ServiceRecords(this.leader.view.world(), name);
  }

  catalogue(): api.DiscoveredService[] {
    const world = this.leader.view.world();
    return serviceNames(world).flatMap((name) => describeService(world, name) ?? []);
  }

  /** Of the package `lb`. */
  plan(sharedPort = 80, httpsPort = 443): BalancerPlan {
    const services = this.catalogue().map((one) => withGroupRoutes(one, ['*'], [sharedPort, httpsPort]));
    return planBalancer(services, { sharedPort, httpsPort, onDemand: true });
  }

  /** Gives the service that a name in the cluster network leads to. */
  resolver(): (host: string, client: TaskNameIdentity) => string | undefined {
    const services = clusterServices(this.catalogue(), [], RANGES).map((one) => {
      const first = { ...one, id: '', ordinal: 0, address: one.virtualAddress, ready: true, balanced: [] };
      return this.records(one.name).desired()!.spec.stateful ? { ...one, instances: [first] } : one;
    });
    const names = new ShortNames(services);
    return (host, client) => {
      const address = names.lookup(host, client)?.[0]?.host;
      return services.find((one) => one.virtualAddress === address)?.name;
    };
  }
}

/** The service that gets a request, by the first rule that matches. */
export function servedBy(
  { frontends, https }: BalancerPlan,
  port: number,
  host = 'any.test',
  path = '/',
): string | undefined {
  const { rules = [] } = https?.port === port ? https : (frontends.find((one) => one.port === port) ?? {});
  const rule = rules.find(
    (one) =>
      (one.host === '' ||
        one.host === host ||
        (one.host.startsWith('*') && host.endsWith(one.host.slice(1)))) &&
      `${path}/`.startsWith(`${one.path}/`),
  );
  return rule?.backend.split(':')[0]!.replaceAll('_', '/');
}

export function withTeams(test: (cluster: Teams) => Promise<void>, seed = 1): () => Promise<void> {
  return async () => {
    const cluster = new Teams({ agents: [{ name: 'a1' }], steps: [], seed }, {});
    await cluster.time.run(async () => {
      cluster.masters.elect();
      cluster.agent('a1').start();
      await cluster.time.sleep(1000);
      await test(cluster);
    });
    assert.ifError(cluster.time.violation);
  };
}
