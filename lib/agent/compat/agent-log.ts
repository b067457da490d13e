// Brings what earlier releases wrote to `agent.log` up to date. A log of format 1 is a valid log of format 2, which added
// only optional fields.
import { applyChange, type AgentModel } from '../tasks/checkpoint/model.js';
import { withBalancerMark } from '../tasks/lb-package.js';

/** Marks the tasks that are load balancers, which releases up to 0.4.0 did not record. */
export function markBalancers(model: AgentModel): void {
  for (const record of model.tasks.values())
    applyChange(model, { op: 'task', record: { ...record, task: withBalancerMark(record.task) } });
}
