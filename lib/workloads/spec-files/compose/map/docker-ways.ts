/**
 * Gives a service Docker's behaviour for restarts, rollbacks, update order and host names. It runs last, because it
 * reads what the other passes have drafted.
 */
import { DEFAULT_DEADLINE } from '../../../spec/index.js';
import type { ComposeFrame, ComposeWorkload } from './frame.js';
import { restartOf } from './lifecycle.js';
import { choosesUpdateOrder } from './overrides.js';
import { isNeverRestarted } from './workloads.js';

export function mapDockerWays(frame: ComposeFrame, workload: ComposeWorkload): void {
  const { service, at, kind, draft } = workload;
  if (kind === 'job') return;
  const ofImage = draft.get('imageCheck') && frame.answers.imageStartSeconds?.[workload.name];
  const startPeriod = service.healthcheck?.start_period || ofImage || 0;
  if (startPeriod > DEFAULT_DEADLINE / 2)
    draft.put('update', 'deadline', startPeriod + DEFAULT_DEADLINE, [...at, 'healthcheck', 'start_period']);
  // Do not roll back a service with data by default, because the failed version may have migrated that data.
  if (writesData(workload) && draft.get('update')?.autoRollback === undefined)
    draft.put('update', 'autoRollback', false, [...at, 'volumes']);
  if (mayFinish(workload)) draft.put('restart', 'afterSuccess', false, [...at, 'restart']);
  if (draft.get('dependsOn') !== undefined) draft.put('update', 'autoResume', true, [...at, 'depends_on']);
  const hasOwnChecks = 'health' in workload.overrides || 'ready' in workload.overrides;
  if (draft.get('network') === 'cluster' && !hasOwnChecks) draft.set('earlyTraffic', true, at);
  draft.set('keepHostname', true, at);
  mapRestartsAndOrder(workload);
}

function mapRestartsAndOrder(workload: ComposeWorkload): void {
  const { service, at, instances, overrides, draft } = workload;
  const { attempts, at: restartAt } = restartOf(workload);
  draft.put('restart', 'keepFiles', true, at);
  draft.put('restart', 'maxRestarts', isNeverRestarted(service) ? 0 : attempts || undefined, restartAt);
  const mayOverlap = service.deploy?.update_config?.order === 'start-first' || choosesUpdateOrder(overrides);
  if (!mayOverlap && instances !== 'per-agent') draft.put('update', 'stopFirst', true, at);
}

function writesData({ draft }: ComposeWorkload): boolean {
  const writesVolume = [...(draft.get('sharedVolumes') ?? []), ...(draft.get('networkShares') ?? [])].some(
    ({ readOnly }) => readOnly !== true,
  );
  return (
    writesVolume ||
    (draft.get('mounts') ?? []).some(
      (one) => typeof one !== 'string' && one.source.startsWith('/') && one.readOnly !== true,
    )
  );
}

function mayFinish({
  service: { restart = '', deploy },
  instances,
  overrides,
  draft,
}: ComposeWorkload): boolean {
  if (draft.get('stateful') === true) return false;
  const condition = deploy?.restart_policy?.condition ?? restart;
  const isKeptUp = ['kind', 'stateful', 'volumes', 'autoscale'].some((key) => key in overrides);
  return !['always', 'unless-stopped', 'any'].includes(condition) && instances !== 'per-agent' && !isKeptUp;
}
