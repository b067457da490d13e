// Dispatches the events of the stream to a master to the agent's parts.
import { ORCHESTRATOR_ID } from '../base/primitives/index.js';
import type { AgentMessage, MasterOrder, Registered } from './common/link.js';
import type { AgentParts } from './wiring/parts.js';
import { executorProcess } from './tasks/processes/names.js';

export function onRegistered(
  parts: AgentParts,
  registered: Registered,
  send: (message: AgentMessage) => void,
): void {
  const { checkpoint, table, outbox, volumes, oversubscription, questions, gate, advertised } = parts;
  const { agentId, clusterId, revision } = registered;
  if (checkpoint.model.agentId === null) checkpoint.write({ op: 'identity', agentId, clusterId });
  table.seen(revision);
  table.abandon(registered.unknownTasks);
  questions.connected(send);
  gate.registered(registered.authMode ?? '');
  advertised.ip = registered.ip ?? '';
  table.allowStarts();
  volumes.connected(send);
  oversubscription.connected(send);
  outbox.connected((update) => send({ kind: 'update', update }));
  table.executors.connected(send);
  parts.network.connected(registered.clusterId);
  parts.images.logins.connected();
  parts.images.prefetcher.connected();
  parts.copySets.connected();
  parts.leases.connected();
  parts.catalogue.connected();
  parts.history.connected();
  parts.shutdownNotices.connected();
}

export function onDisconnected(parts: AgentParts): void {
  parts.outbox.disconnected();
  parts.volumes.disconnected();
  parts.questions.disconnected();
  parts.files.disconnected();
  parts.images.prefetcher.disconnected();
  parts.copySets.disconnected();
  parts.leases.disconnected();
  parts.catalogue.disconnected();
  parts.history.disconnected();
  parts.shutdownNotices.disconnected();
  parts.network.disconnected();
  parts.oversubscription.disconnected();
  parts.table.executors.disconnected();
}

export function onOrder(
  { table, volumes, volumeUsers, containers, questions, shutdownNotices }: AgentParts,
  order: Exclude<MasterOrder, { kind: 'relayed-call' }>,
): void {
  switch (order.kind) {
    case 'launch':
      table.launch(order);
      if (order.task.frameworkId === ORCHESTRATOR_ID) shutdownNotices.refreshSoon();
      return order.executor && containers.update(executorProcess(order.executor));
    case 'answer':
      return questions.answered(order);
    case 'kill':
      return table.kill(order);
    case 'describeVolume':
      return volumes.describe(order.volume, order.resource);
    case 'deleteVolume':
      // Ignore the order while the volume is in use. The masters will repeat it.
      if (table.volumeGuard.isUsed(order) || volumeUsers.isUsed(volumes.pathOf(order))) return;
      return void volumes.delete(order);
    case 'update-committed':
      return table.committed(order);
    case 'shutdown-executor':
      return table.executors.shutDown(order.run);
    case 'executor-exit-committed':
      return table.executors.exitCommitted(order.run, order.revision);
    case 'executor-message':
      return table.executors.toExecutor(order, order.data);
  }
}
