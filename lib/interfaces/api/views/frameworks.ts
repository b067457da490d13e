import type { Access } from '../../../protocol/auth/index.js';
import { memberOf } from '../../../base/primitives/index.js';
import { VisibleState, isCompleted, mapListing, visibleShare } from '../../../cluster/master/index.js';
import type { FrameworkView, StateMachine } from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { inSlices } from '../operator-encoding.js';
import { naturalKey, sortedPage, wantedPage, type SortOrders } from './paging.js';
import { agentNameById, amountsOf, frameworkName } from './rows.js';
import type { ViewSource } from './source.js';

const STATES = ['connected', 'disconnected', 'completed'];

const FRAMEWORK_ORDERS: SortOrders<api.FrameworkRow> = {
  state: ({ state, name }) => `${STATES.indexOf(state)}${naturalKey(name)}`,
  name: ({ name }) => naturalKey(name),
  cpus: ({ allocated }) => allocated!.cpus,
  mem: ({ allocated }) => allocated!.mem_mb,
  tasks: (framework) => framework.task_count,
  registered: (framework) => framework.registered_at_ms,
};

const OFFER_ORDERS: SortOrders<api.OfferRow> = {
  framework: (offer) => naturalKey(offer.framework_name),
  agent: (offer) => naturalKey(offer.agent_name),
  cpus: ({ resources }) => resources!.cpus,
  mem: ({ resources }) => resources!.mem_mb,
};

export async function queryFrameworks(
  { replica }: ViewSource,
  { page: request, framework_id: id, completed }: api.QueryFrameworksRequest,
  access: Access,
): Promise<api.FrameworkPage> {
  const wanted = wantedPage(request, FRAMEWORK_ORDERS);
  const { stateMachine } = replica;
  const frameworks = new VisibleState(replica, access)
    .frameworks()
    .filter((framework) => (id === '' ? completed || !isCompleted(framework) : framework.frameworkId === id));
  const all = mapListing(frameworks, (framework) => frameworkRow(stateMachine, framework, access));
  const { page, rows } = await inSlices(
    sortedPage(all, wanted, (row) => wanted.matches(row.name, row.id, row.state, ...row.roles)),
  );
  return { page, items: rows };
}

export async function queryOffers(
  { operator }: ViewSource,
  { page: request, framework_id: id }: api.QueryOffersRequest,
  access: Access,
): Promise<api.OfferPage> {
  const wanted = wantedPage(request, OFFER_ORDERS);
  const cluster = await operator.cluster(access);
  const { offers, stateMachine } = cluster;
  const seen = new Set(cluster.frameworks().map(({ frameworkId }) => frameworkId));
  const all = mapListing(
    offers.filter(({ frameworkId }) => seen.has(frameworkId) && (id === '' || frameworkId === id)),
    ({ offerId, frameworkId, agentId, role, resources }) => ({
      id: offerId,
      framework_id: frameworkId,
      framework_name: frameworkName(stateMachine, frameworkId),
      agent_id: agentId,
      agent_name: agentNameById(stateMachine, agentId),
      role,
      resources: amountsOf(resources),
    }),
  );
  const { page, rows } = await inSlices(
    sortedPage<api.OfferRow>(all, wanted, (row) =>
      wanted.matches(row.framework_name, row.agent_name, row.role),
    ),
  );
  return { page, items: rows };
}

function frameworkRow(
  stateMachine: StateMachine,
  framework: FrameworkView,
  access: Access,
): api.FrameworkRow {
  const { frameworkId, status } = framework;
  const { roles, suppressed, allocated, tasks } = visibleShare(access, stateMachine, framework);
  return {
    id: frameworkId,
    name: framework.name,
    state: isCompleted(framework) ? 'completed' : status.kind,
    roles,
    suppressed_roles: suppressed,
    allocated: amountsOf(...allocated),
    task_count: tasks,
    user: framework.user,
    principal: framework.principal,
    master: status.kind === 'connected' ? memberOf(status.connection.member) : '',
    registered_at_ms: framework.registeredMs,
    failover_timeout_ms: framework.failoverTimeoutMs,
  };
}
