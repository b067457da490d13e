// Creates the agent's HTTP listener and its access control, its usage history, and its notices of a host shutdown.
import { ShippingSwitch } from '../../workloads/history/index.js';
import { Gate } from '../control/api/access.js';
import { AdvertisedNames } from '../control/api/advertised.js';
import { AgentListener } from '../control/api/listener.js';
import { HistoryLink } from '../control/history/link.js';
import { ShutdownNotices } from '../control/shutdown/notices.js';
import { UsageWatch } from '../control/usage/watch.js';
import type { WiringContext } from './context.js';
import type { AgentVolumeParts } from './data.js';
import type { TaskStateParts } from './task-state.js';

export interface Monitoring {
  readonly history: HistoryLink;
  readonly usage: UsageWatch;
  readonly shipping: ShippingSwitch;
}

export interface ControlParts {
  readonly advertised: AdvertisedNames;
  readonly shutdownNotices: ShutdownNotices;
  readonly gate: Gate;
}

export function makeListener({ options: { http, logger }, directory }: WiringContext): AgentListener {
  return new AgentListener({ listen: http?.listen, tls: http?.tls, directory, logger });
}

export function makeMonitoring(
  { options, directory, questions, later }: WiringContext,
  { checkpoint, sandboxRecords }: TaskStateParts,
  { writableVolumes, podExecutorOf }: AgentVolumeParts,
): Monitoring {
  const history = new HistoryLink(questions, options.clock);
  const usage = new UsageWatch(options, {
    directory,
    history,
    writableVolumes,
    containers: later.containers,
    podExecutorOf,
  });
  const loadShipping = async () => {
    const { agentShipping } = await import('../control/history/shipping.js');
    return () => agentShipping(options, { directory, model: checkpoint.model, sandboxRecords, history });
  };
  return { history, usage, shipping: new ShippingSwitch(history, loadShipping, options.logger) };
}

export function makeControl(
  { options, directory, questions }: WiringContext,
  listener: AgentListener,
): ControlParts {
  const advertised = new AdvertisedNames(options.hostname, () => listener.port ?? 0);
  return {
    advertised,
    shutdownNotices: new ShutdownNotices(questions, options.timers),
    gate: new Gate(options.http?.access, advertised, questions, directory, options.logger),
  };
}
