/** Maps `deploy.placement` and `deploy.update_config`: where instances run, and how they are updated. */
import type { KeyPath } from '../../../../base/documents/index.js';
import type { ComposeFrame, ComposeWorkload } from './frame.js';

const CONSTRAINT = /^\s*([\w.-]+)\s*(==|!=)\s*(\S.*?)\s*$/;
const LABEL = /^(?:node|engine)\.labels\.(.+)$/;

export function mapDeploy(frame: ComposeFrame, workload: ComposeWorkload): void {
  const { service, draft } = workload;
  const at = [...workload.at, 'deploy', 'placement'];
  const { constraints = [], preferences = [], max_replicas_per_node: most } = service.deploy?.placement ?? {};
  for (const [i, text] of constraints.entries())
    mapConstraint(frame, workload, text, [...at, 'constraints', i]);
  if (most) draft.add('constraints', `hostname MAX_PER ${most}`, [...at, 'max_replicas_per_node']);
  for (const [i, { spread = '' }] of preferences.entries()) {
    const field = fieldOf(spread);
    if (field !== undefined) draft.add('spread', field, [...at, 'preferences', i]);
    else
      frame.warn(
        [...at, 'preferences', i],
        "is ignored. Write `spread: node.labels.NAME` with an agent's attribute",
      );
  }
  if (workload.kind === 'service') mapUpdate(frame, workload);
}

function fieldOf(attribute: string): string | undefined {
  return attribute === 'node.hostname' ? 'hostname' : LABEL.exec(attribute)?.[1];
}

function mapConstraint(frame: ComposeFrame, { draft }: ComposeWorkload, text: string, at: KeyPath): void {
  const [, attribute = '', operator, value = ''] = CONSTRAINT.exec(text) ?? [];
  const field = fieldOf(attribute);
  if (field !== undefined) {
    const pattern = value.replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&');
    draft.add(
      'constraints',
      operator === '==' ? { field, operator: 'IS', value } : { field, operator: 'UNLIKE', value: pattern },
      at,
    );
  } else if (attribute === 'node.role') {
    if ((operator === '==') !== (value === 'worker'))
      frame.warn(at, 'is ignored, since only agents run services. Write node.hostname or node.labels.NAME');
  } else if (attribute !== 'node.platform.os' || (operator === '==') !== (value === 'linux'))
    frame.error(
      at,
      "cannot be met. Write node.hostname, or node.labels.NAME for an agent's attribute, then == or != and a value",
    );
}

/** Maps `update_config`. A service in the host's network gets Compose's stop-first default even without that key. */
function mapUpdate(frame: ComposeFrame, { service, at: serviceAt, instances, draft }: ComposeWorkload): void {
  const at = [...serviceAt, 'deploy', 'update_config'];
  // Two instances on one host would want the same ports.
  const isOnHost = draft.get('network') === 'host';
  if (isOnHost && instances !== 'per-agent')
    draft.add('constraints', 'hostname UNIQUE', [...serviceAt, 'network_mode']);
  const config = service.deploy?.update_config ?? (isOnHost ? {} : undefined);
  if (config === undefined) return;
  const { parallelism = 1, order = 'stop-first', delay, monitor, failure_action: action } = config;
  if (instances === 'per-agent') {
    if (parallelism === 0) draft.put('update', 'minHealthy', 0, at);
    if (parallelism > 1 || order === 'start-first')
      frame.warn(
        at,
        'a global service is updated on one agent at a time, and its old instance stops first. For more at once, write x-tepui: {update: {minHealthy: 50%}}',
      );
  } else {
    const atOnce = Math.max(1, parallelism || instances);
    draft.put('update', 'maxSurgeCount', order === 'start-first' ? atOnce : 0, at);
    if (order === 'stop-first') draft.put('update', 'minHealthyCount', Math.max(0, instances - atOnce), at);
  }
  draft.put('update', 'stableFor', delay || undefined, [...at, 'delay']);
  draft.put('update', 'watchFor', monitor || undefined, [...at, 'monitor']);
  if (config.max_failure_ratio && instances !== 'per-agent')
    draft.put('update', 'maxFailures', Math.floor(config.max_failure_ratio * instances) + 1, [
      ...at,
      'max_failure_ratio',
    ]);
  if (action === undefined) return;
  const actionAt = [...at, 'failure_action'];
  if (!['continue', 'pause', 'rollback'].includes(action))
    frame.error(actionAt, 'must be continue, pause or rollback');
  draft.put('update', 'autoRollback', action === 'rollback', actionAt);
  if (action === 'continue')
    frame.warn(
      actionAt,
      'an update never goes on past instances that fail: it pauses. Write pause or rollback',
    );
}
