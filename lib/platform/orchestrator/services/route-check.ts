// Probes a running instance's newly routed ports. A change of `lb` replaces no instance, so no readiness check would do that.
import { NO_REWRITE, type Delivery } from '../engine/core.js';
import { checksPorts, routedPorts } from './port-check.js';
import type { VersionRecord } from './records.js';
import type { Rollout } from './rollout.js';

/** A closed port fails the deployment only once the deployment and the instance are this old, since it may still be opened. */
const WAIT_MS = { deployment: 5_000, instance: 60_000 } as const;

export interface RouteCheck {
  readonly deliveries: readonly Delivery[];
  /** Whether the check is still open, so that the deployment must not complete yet. */
  readonly isPending: boolean;
  /** Why the check has failed, and the version whose routes worked. */
  readonly failure?: { readonly message: string; readonly working: VersionRecord };
}

const PASSED: RouteCheck = { deliveries: [], isPending: false };

/**
 * Checks that a running instance listens after a change that only routes more ports. One routed port must accept a connection. If a
 * port also lost its route, only the newly routed ports count.
 */
export function checkRoutes(rollout: Rollout): RouteCheck {
  const { pass, spec, desired, status } = rollout;
  const { stable, deployment } = status;
  if (stable?.hash !== desired.hash || desired.cause !== 'apply' || deployment.state === 'complete')
    return PASSED;
  const working = pass.records.version(stable.version);
  if (working === null || !checksPorts(spec)) return PASSED;
  const [before, after] = [routedPorts(working.spec), routedPorts(spec)];
  const added = after.filter((name) => !before.includes(name));
  const instance = pass.members.find((one) => rollout.isCurrent(one) && rollout.isAvailable(one))?.instance;
  if (added.length === 0 || instance === undefined) return PASSED;
  const names = before.every((name) => after.includes(name)) ? after : added;
  const ports = spec.ports
    .filter(({ name }) => names.includes(name))
    .map(({ name, containerPort }) => containerPort ?? instance.ports.find((one) => one.name === name)!.port);
  const [instanceId, id] = [`${instance.id} probe`, String(desired.version)];
  const rewrites: Delivery['rewrites'] = () => [
    { ...NO_REWRITE, task_id: instance.taskIds[0]!, probe: { ports } },
  ];
  const deliveries = [{ instanceId, id, agentId: instance.agentId, rewrites }];
  const outcome = pass.world.delivery(instanceId);
  if (outcome?.id !== id || outcome.code !== 'BAD_SPEC')
    return { deliveries, isPending: outcome?.id !== id || outcome.fault !== null };
  const message = `an instance does not listen on port ${names.slice(0, 5).join(' or ')}. If it never will, correct \`lb\`, or give the service a health check`;
  pass.notes.push(message);
  const isLate =
    pass.hasLasted(deployment.startedMs, WAIT_MS.deployment) &&
    pass.hasAged(instance.launchedMs, WAIT_MS.instance);
  return { deliveries, isPending: true, ...(isLate && { failure: { message, working } }) };
}
