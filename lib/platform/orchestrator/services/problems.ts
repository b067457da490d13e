// What is wrong with a service, in the words that the CLI, the UI and the doctor all show.
import { formatDuration, shellWord, appendAt } from '../../../base/primitives/index.js';
import { downloadRemedy, errorStreamFlag, replacedVariablesNote } from '../../../workloads/display/index.js';
import type { ServiceSpec } from '../../../workloads/spec/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { World } from '../engine/world.js';
import { manualOption, option, optionGiven, type Remedy, type RemedyOption } from '../remedies/remedy.js';
import { describeRemedy } from '../remedies/text.js';
import type { Retry } from './records.js';
import { copiedVolumeOf } from '../volumes/core/copies/members.js';
import { unreachablePolicy } from '../../../workloads/spec/index.js';

/** This many failures in a row count as a crash loop. */
const CRASH_LOOP_STREAK = 3;
const NAMES_SHOWN = 3;
const DRAINS_SHOWN = 100;

export interface ProblemEvidence {
  readonly spec: ServiceSpec;
  readonly status: Omit<api.ServiceStatus, 'spec_json' | 'state' | 'problems'>;
  /** One record for each failed instance that has no successor yet. */
  readonly retries: readonly Retry[];
}

export interface DiagnosedProblem extends api.ServiceProblem {
  readonly options: Remedy;
}

type Instances = readonly api.InstanceStatus[];

/** Returns the service's problems, the most important first. Why instances are not placed is reported in `waiting` instead. */
export function serviceProblems(world: World, evidence: ProblemEvidence): DiagnosedProblem[] {
  const { instances, ready, desired } = evidence.status;
  const staying = instances.filter(({ draining }) => !draining);
  const inState = (state: string): Instances => staying.filter((one) => one.state === state);
  const urgent = [
    failedDeployment(evidence),
    exited(evidence),
    crashes({ ...evidence, retries: evidence.retries.filter(({ final }) => !final) }, staying),
    // Report unreachable instances only while too few are ready, since they do no harm once they are replaced.
    ready < desired ? unreachable(world, evidence, inState('unreachable')) : [],
    unknown(world, inState('unknown')),
    unready(world, inState('running'), evidence),
    pulling(world, inState('starting')),
    starting(
      world,
      inState('starting').filter((one) => pullMessage(world, one) === undefined),
    ),
    otherArchitecture(world, staying),
    drains(world, evidence, staying),
    stopping(
      world,
      instances.filter(({ draining }) => draining),
    ),
  ].flat();
  const problems = urgent.length + evidence.status.waiting.length > 0 ? urgent : unkeptData(world, staying);
  return [...problems, ...replacedVariables(world, evidence, inState('running'))];
}

/** Warns that port variables override the image's own variables, unless a passing check shows that this is harmless. */
function replacedVariables(world: World, { spec }: ProblemEvidence, running: Instances): DiagnosedProblem[] {
  const isChecked = (spec.health ?? spec.ready) !== undefined;
  const doubtful = running.find(({ current, ready }) => current && !(isChecked && ready));
  const names = new Set(doubtful?.task_ids.flatMap((id) => world.task(id)?.replacedVariables ?? []));
  return names.size === 0 ? [] : [problem('replaced-variables', replacedVariablesNote([...names]))];
}

/** Warns of an image's VOLUME with nothing mounted on it. Docker would give it a directory that outlives the container. */
function unkeptData(world: World, instances: Instances): DiagnosedProblem[] {
  const taskIds = instances.find(({ current }) => current)?.task_ids ?? [];
  const paths = [...new Set(taskIds.flatMap((id) => world.task(id)?.unkeptVolumes ?? []))];
  if (paths.length === 0) return [];
  return [
    problem(
      'unkept-data',
      `its image declares a volume at ${paths.join(', ')}, but none is mounted, so data there is lost at each restart`,
      'Mount a volume there, or list the path in `tmpfs` if its data need not last.',
    ),
  ];
}

function problem(
  kind: string,
  message: string,
  advice: Remedy | string = [],
  command = '',
): DiagnosedProblem {
  const options = typeof advice === 'string' ? [manualOption(advice)] : advice;
  return { kind, message, options, remedy: describeRemedy(options), command, agent_id: '' };
}

function counted(count: number, one: string, many: string): string {
  return count === 1 ? `1 instance ${one}` : `${count} instances ${many}`;
}

function agents(world: World, instances: Instances): string {
  const names = [...new Set(instances.map((one) => agentName(world, one.agent_id) || one.host))];
  const more = names.length > NAMES_SHOWN ? ` and ${names.length - NAMES_SHOWN} more` : '';
  return `agent${names.length === 1 ? '' : 's'} ${names.slice(0, NAMES_SHOWN).join(', ')}${more}`;
}

/** Returns the agent's name as `tepui agents` shows it, or an empty string if the agent was removed. */
export function agentName(world: World, agentId: string): string {
  const agent = world.agent(agentId);
  return agent?.attributes['name'] ?? agent?.hostname ?? '';
}

function logsCommand(spec: ServiceSpec, taskId: string | undefined): string {
  return taskId === undefined ? '' : `tepui logs ${shellWord(taskId)}${errorStreamFlag(spec)}`;
}

function failedDeployment({ status }: ProblemEvidence): DiagnosedProblem[] {
  const { name, deployment } = status;
  if (deployment?.state !== 'failed') return [];
  return [
    problem(
      'deployment-failed',
      `the deployment of version ${deployment.version} failed: ${deployment.message}`,
      [
        deploymentRemedy(status),
        ...(deployment.version > 1
          ? [manualOption('If an earlier version ran well, go back to it with `tepui rollout undo`.')]
          : []),
      ],
      `tepui rollout history ${shellWord(name)}`,
    ),
  ];
}

/** Returns the remedy for a failed deployment, whose cause may be in the cluster and not in the spec. */
function deploymentRemedy({
  name,
  version,
  last_failure: last,
  waiting,
  instances,
}: ProblemEvidence['status']): RemedyOption {
  const again = (advice: string): RemedyOption =>
    optionGiven({ kind: 'cause-removed', advice }, { kind: 'restart-service', service: name });
  const failure = last?.version === version ? last : undefined;
  const download = downloadRemedy(failure?.message ?? '');
  const isAny = (...states: string[]): boolean =>
    instances.some((one) => one.current && states.includes(one.state));
  if (download !== null) return again(download);
  if (isAny('unreachable', 'unknown')) return again('Check the agents that the masters do not hear.');
  if (failure?.exit_status !== undefined)
    return manualOption("Read the program's output, and correct the spec or what the program needs.");
  if (failure === undefined && isAny('starting'))
    return again('Check that the agents can download its image and its files.');
  if (waiting.length > 0) return again('Provide what the instances wait for, or change the spec.');
  return again('Correct the cause, in the spec or in the cluster.');
}

function exited({ spec, status, retries }: ProblemEvidence): DiagnosedProblem[] {
  const count = retries.filter(({ final }) => final).length;
  if (count === 0) return [];
  const { last_failure: failure } = status;
  const advice = 'Read the output of the last failure, and correct its cause.';
  return [
    problem(
      'exited',
      `${counted(count, 'has exited, and has', 'have exited, and have')} no restarts left: ${failure?.message ?? ''}`,
      [optionGiven({ kind: 'cause-removed', advice }, { kind: 'restart-service', service: spec.name })],
      logsCommand(spec, failure?.task_id),
    ),
  ];
}

function crashes({ spec, status, retries }: ProblemEvidence, staying: Instances): DiagnosedProblem[] {
  const { last_failure: failure } = status;
  const heard = staying.filter(({ state }) => state !== 'unreachable');
  const streaks = [...heard.map((one) => one.failures_in_a_row), ...retries.map(({ streak }) => streak)];
  const looping = streaks.filter((streak) => streak >= CRASH_LOOP_STREAK);
  const down = retries.length + staying.filter(({ state }) => state === 'restarting').length;
  if (looping.length + down === 0) return [];
  const unplaced = status.waiting.find(
    (one) => one.since_ms > 0 && one.count >= status.desired - heard.length,
  );
  // Report the wait instead of the crashes: their cause may be gone, but no instance can start to show that.
  if (unplaced !== undefined && down === retries.length && heard.every((one) => one.failures_in_a_row === 0))
    return [
      problem(
        'restarting',
        `${counted(down, 'failed, and now waits', 'failed, and now wait')}: ${unplaced.reason}`,
        'Provide what the instances wait for, or change the spec.',
        `tepui explain ${shellWord(spec.name)}`,
      ),
    ];
  const cause = failure === undefined ? '' : `: ${failure.message || failure.state}`;
  const download = downloadRemedy(failure?.message ?? '');
  const advice: [remedy: string, command: string] =
    download === null
      ? ['Read the output of the last failure.', logsCommand(spec, failure?.task_id)]
      : [download, ''];
  if (looping.length === 0)
    return [
      problem(
        'restarting',
        `${counted(down, 'failed, and is', 'failed, and are')} started again${cause}`,
        ...advice,
      ),
    ];
  const longest = looping.reduce((a, b) => Math.max(a, b));
  const times = `${looping.length === 1 ? '' : 'up to '}${longest} times in a row`;
  const who =
    status.ready >= status.desired
      ? counted(looping.length, 'is ready again, but had', 'are ready again, but had')
      : counted(looping.length, 'has', 'have');
  return [problem('crash-loop', `${who} failed ${times}${cause}`, ...advice)];
}

function unreachable(world: World, { spec }: ProblemEvidence, instances: Instances): DiagnosedProblem[] {
  if (instances.length === 0) return [];
  const { replaceAfter, replaceWhenGone = false } = unreachablePolicy(spec);
  const sooner = replaceWhenGone === false ? '' : ', or within seconds if its host alone is gone';
  const message = `${counted(instances.length, 'is', 'are')} unreachable, on ${agents(world, instances)}`;
  const [start, remove] = agentOptions(world, instances);
  // Refer to `tepui doctor` for a service with volumes, since only the doctor asks the agents and reads the backups.
  if (spec.stateful || spec.sharedVolumes.length > 0) {
    const elsewhere =
      spec.volumes.length + spec.sharedVolumes.length > 0
        ? 'Ask `tepui doctor` which copy or backup can take over.'
        : 'If its host is gone for good, run `tepui services replace`.';
    return [problem('unreachable', message, [start, manualOption(elsewhere)], 'tepui agents')];
  }
  const otherwise =
    replaceAfter === 'never' || spec.instances === 'per-agent'
      ? remove
      : option({
          kind: 'wait',
          until: `an instance is replaced, when it has been unreachable for ${formatDuration(replaceAfter * 1000)}${sooner}`,
        });
  return [problem('unreachable', message, [start, otherwise], 'tepui agents')];
}

/** Returns two remedies for the first instance's agent: start it, or remove it if its host is gone. */
function agentOptions(world: World, [first]: Instances): [start: RemedyOption, remove: RemedyOption] {
  const agent = { id: first!.agent_id, name: agentName(world, first!.agent_id) || first!.host };
  return [
    option({ kind: 'start-agent', agent }),
    optionGiven({ kind: 'host-gone', agent }, { kind: 'remove-agent', agent }),
  ];
}

function unknown(world: World, instances: Instances): DiagnosedProblem[] {
  if (instances.length === 0) return [];
  return [
    problem(
      'unknown',
      `${counted(instances.length, 'has an unknown state', 'have an unknown state')}: the leader does not hear from ${agents(world, instances)}`,
      'Check the host and its agent. Traffic goes on until the agent is marked unreachable.',
      'tepui agents',
    ),
  ];
}

function unready(world: World, running: Instances, { spec, status }: ProblemEvidence): DiagnosedProblem[] {
  const sick = running.filter(({ healthy }) => healthy === false);
  // Do not report the idle side of a blue/green deployment, which passes its checks but is not shown as ready.
  const mayBeIdle = spec.update.strategy === 'blue-green' && status.deployment?.state !== 'complete';
  const pending = running.filter(
    (one) => !one.ready && one.healthy !== false && !(mayBeIdle && one.ready_ms > 0),
  );
  const about = (kind: string, instances: Instances, one: string, many: string): DiagnosedProblem[] =>
    instances
      .slice(0, 1)
      .map(({ task_ids: [taskId] }) =>
        problem(kind, counted(instances.length, one, many), [], logsCommand(spec, taskId)),
      );
  const why = healthFailure(world, sick[0]?.task_ids ?? []);
  return [
    ...about('unhealthy', sick, `fails its health check${why}`, `fail their health check${why}`),
    ...about('not-ready', pending, 'runs, but does not pass its checks', 'run, but do not pass their checks'),
  ];
}

/** Returns the agent's reason for a failed health check, such as `: it timed out`. Empty once a later status has replaced it. */
function healthFailure(world: World, taskIds: readonly string[]): string {
  const task = taskIds.map((id) => world.task(id)).find((one) => one?.healthy === false);
  return /^The health check failed \(\d+ in a row\)(: .*)/.exec(task?.message ?? '')?.[1] ?? '';
}

function pullMessage(world: World, { task_ids: ids }: api.InstanceStatus): string | undefined {
  return ids.map((id) => world.task(id)).find((task) => task?.pullSteps !== undefined)?.message;
}

function pulling(world: World, all: Instances): DiagnosedProblem[] {
  const instances = all.filter((one) => pullMessage(world, one) !== undefined);
  if (instances.length === 0) return [];
  const who = `${counted(instances.length, 'waits', 'wait')} for a download, on ${agents(world, instances)}`;
  return [problem('pulling', `${who} (${pullMessage(world, instances[0]!)})`)];
}

function otherArchitecture(world: World, instances: Instances): DiagnosedProblem[] {
  const taskIds = instances.find(({ current }) => current)?.task_ids ?? [];
  const [warning] = taskIds.flatMap((id) => world.task(id)?.architectureWarning ?? []);
  if (warning === undefined) return [];
  return [
    problem(
      'architecture',
      warning,
      "Build the image for the host's processor, with `docker build --platform`.",
    ),
  ];
}

function starting(world: World, instances: Instances): DiagnosedProblem[] {
  if (instances.length === 0) return [];
  return [
    problem('starting', `${counted(instances.length, 'is', 'are')} starting, on ${agents(world, instances)}`),
  ];
}

function stopping(world: World, instances: Instances): DiagnosedProblem[] {
  const lost = instances.filter(({ state }) => state === 'unknown' || state === 'unreachable');
  if (lost.length > 0) {
    const message = `${counted(lost.length, 'is', 'are')} to be stopped, but the leader does not hear from ${agents(world, lost)}`;
    return [problem('unknown', message, agentOptions(world, lost), 'tepui agents')];
  }
  return instances.length === 0
    ? []
    : [problem('stopping', `${counted(instances.length, 'is', 'are')} stopping`)];
}

/** Returns one problem for each draining agent that still has instances which are not stopping. */
function drains(world: World, evidence: ProblemEvidence, staying: Instances): DiagnosedProblem[] {
  const held = new Map<string, api.InstanceStatus[]>();
  for (const one of staying) {
    const agent = world.agent(one.agent_id);
    if (one.state === 'unreachable' || agent?.mode !== 'draining' || agent.shutdown !== undefined) continue;
    appendAt(held, one.agent_id, one);
  }
  // Report nothing for a per-agent service. It only waits for the other services, which report their own obstacles.
  if (held.size === 0 || evidence.spec.instances === 'per-agent') return [];
  const copied = copiedVolumeOf(world, evidence.spec, [...held.keys()][0]!);
  const [cause, remedy] =
    copied === null
      ? drainObstacle(evidence)
      : [
          'its volumes have yet to switch to a copy',
          `If this lasts, see \`tepui volumes show ${shellWord(copied)}\`.`,
        ];
  return [...held].slice(0, DRAINS_SHOWN).map(([agentId, instances]) => ({
    ...problem(
      'drain',
      `${counted(instances.length, 'stays', 'stay')} on the draining ${agents(world, instances)}: ${cause}`,
      `${remedy} \`tepui agents drain --deadline\` stops the instances at a set time, and \`tepui agents reactivate\` cancels the drain.`,
      `tepui services show ${shellWord(evidence.spec.name)}`,
    ),
    agent_id: agentId,
  }));
}

function drainObstacle({ spec, status, retries }: ProblemEvidence): [cause: string, remedy: string] {
  const { waiting, last_failure: failure, ready, desired } = status;
  const budget =
    desired === 1
      ? 'it is the only instance'
      : `${Math.min(ready, desired)} of ${desired} are ready, and maxUnavailable is ${spec.maxUnavailable}`;
  const move = '`tepui agents drain --move-volumes` copies the volumes to other agents.';
  const isBound = spec.stateful || spec.sharedVolumes.length > 0;
  if (isBound && desired === 1) return [budget, `The service is down while it is stopped. ${move}`];
  if (isBound) return [budget, `Make the other instances ready, or raise \`maxUnavailable\`. ${move}`];
  if (waiting[0] !== undefined)
    return [
      `${budget}; the replacement waits: ${waiting[0].reason}`,
      'Free resources for the replacement, or add an agent.',
    ];
  const failed =
    retries.length > 0 || status.instances.some((one) => !one.ready && one.failures_in_a_row > 0);
  if (failed && failure !== undefined)
    return [
      `${budget}; the replacement fails: ${failure.message}`,
      'Correct what makes the replacement fail.',
    ];
  return [`${budget}; the replacement is not ready yet`, 'Wait for the replacement, or read its output.'];
}
