/** Maps the number of instances, restarts and health checks. */
import type { ComposeFrame, ComposeWorkload } from './frame.js';

/** A job's retries for `on-failure` without a number. Docker retries for ever, but then `apply` would never end. */
const USUAL_RETRIES = 20;
const RETRY_SECONDS = 3;
const RESTART = /^(?:no|always|unless-stopped|on-failure(?::(\d+))?)$/;
const MODES = ['replicated', 'global', 'replicated-job'];

export function mapLifecycle(frame: ComposeFrame, workload: ComposeWorkload): void {
  const { service, at } = workload;
  const { mode = 'replicated', restart_policy: { condition = 'any' } = {} } = service.deploy ?? {};
  if (!RESTART.test(service.restart || 'no'))
    frame.error([...at, 'restart'], 'must be "no", always, unless-stopped, on-failure or on-failure:N');
  if (!['none', 'on-failure', 'any'].includes(condition))
    frame.error([...at, 'deploy', 'restart_policy', 'condition'], 'must be none, on-failure or any');
  if (!MODES.includes(mode) || (mode === 'global' && workload.kind === 'job'))
    frame.error(
      [...at, 'deploy', 'mode'],
      'must be replicated, global or replicated-job. A job cannot run on every agent: write replicated-job and `replicas`',
    );
  if (workload.kind === 'job') mapJob(frame, workload);
  else mapService(workload);
}

/** Returns a workload's restart policy, from `deploy.restart_policy` or else from `restart`. */
export function restartOf({ service: { restart = '', deploy }, at }: ComposeWorkload) {
  const policy = deploy?.restart_policy;
  if (policy === undefined) {
    const attempts = Number(RESTART.exec(restart)?.[1] ?? 0);
    return { condition: restart.split(':')[0]!, attempts, delay: undefined, at: [...at, 'restart'] };
  }
  const { condition = restart.split(':')[0] || 'on-failure', max_attempts: attempts = 0, delay } = policy;
  return { condition, attempts, delay, at: [...at, 'deploy', 'restart_policy'] };
}

function mapService(workload: ComposeWorkload): void {
  const { instances, draft } = workload;
  const { delay, at } = restartOf(workload);
  draft.set('instances', instances, workload.at);
  draft.put('restart', 'delay', delay, [...at, 'delay']);
  mapHealthcheck(workload);
}

function mapJob(frame: ComposeFrame, workload: ComposeWorkload): void {
  const { service, instances, draft } = workload;
  const { condition, attempts, delay, at } = restartOf(workload);
  if (instances === 0) draft.set('manual', true, workload.at);
  else if (instances !== 'per-agent') draft.set('count', instances, workload.at);
  if (!['', 'no', 'none'].includes(condition)) {
    draft.set('retries', attempts || USUAL_RETRIES, at);
    draft.set('retryDelay', delay ?? RETRY_SECONDS, at);
  }
  if (['always', 'unless-stopped', 'any'].includes(condition))
    frame.warn(at, 'this runs as a job, which is started again only after a failure. Write on-failure');
  const { test, disable } = service.healthcheck ?? {};
  const unused = [
    test !== undefined && test[0] !== 'NONE' && disable !== true && ['healthcheck'],
    service.deploy?.update_config !== undefined && ['deploy', 'update_config'],
  ];
  for (const key of unused)
    if (key !== false)
      frame.warn([...workload.at, ...key], 'is ignored, since this runs as a job. Remove it');
}

/**
 * Maps `healthcheck`. The image's own check is turned on even if nothing depends on the service, so that adding a
 * dependent later replaces no instance.
 */
function mapHealthcheck({ service, at: serviceAt, draft }: ComposeWorkload): void {
  const { disable, test = [], interval, timeout, retries, start_period: grace } = service.healthcheck ?? {};
  const [form, ...words] = test;
  const at = [...serviceAt, 'healthcheck'];
  if (disable === true || form === 'NONE') return;
  draft.set('imageCheck', {}, at);
  if (words.length > 0)
    draft.put('imageCheck', 'command', form === 'CMD' ? words : words[0], [...at, 'test']);
  // To Docker, an interval, timeout or count of 0 means the default.
  draft.put('imageCheck', 'interval', interval ? Math.max(interval, 0.1) : undefined, [...at, 'interval']);
  draft.put('imageCheck', 'timeout', timeout ? Math.max(timeout, 0.1) : undefined, [...at, 'timeout']);
  draft.put('imageCheck', 'failures', retries || undefined, [...at, 'retries']);
  draft.put('imageCheck', 'grace', grace || undefined, [...at, 'start_period']);
}
