// Describes what a host's loss would do to a service or a job.
import { shellWord } from '../../../base/primitives/index.js';
import type { ForecastOutcome, ForecastWorkload } from '../../orchestrator/forecast/index.js';
import { counted } from '../words.js';
import type { Effect } from './effects.js';

export interface WorkloadOutcome extends ForecastOutcome {
  /**
   * The agent to which the workload's volumes would move after the failover, because the workload would not fit beside
   * their copy.
   */
  readonly movesOnTo?: string | undefined;
  /** How many lost instances would fail over automatically, if some others would stay down for the reason in `workload.tie`. */
  readonly failingOver?: number;
}

type Line = Omit<Effect, 'subject_kind' | 'subject'>;

const TIES: Readonly<
  Record<NonNullable<ForecastWorkload['tie']>, { readonly why: string; readonly remedy: string }>
> = {
  volumes: {
    why: 'a stateful instance waits for its host',
    remedy:
      'Run enough replicas on other hosts, or keep a backup. After a loss, `tepui backups restore` starts the instance elsewhere from its backup.',
  },
  'shared-volumes': {
    why: 'it mounts a volume of this host',
    remedy: 'Keep a backup of the volume, or keep the data in a replicated store.',
  },
  copies: {
    why: 'its volumes wait for a failover',
    remedy: 'After a loss, `tepui volumes failover` starts it on a copy.',
  },
  'automatic-failover': {
    why: 'its volumes must fail over first',
    remedy: 'Nothing is needed: it would fit on another agent.',
  },
  'no-failover': {
    why: 'its volumes could not fail over',
    remedy: 'Remove the obstacle that is listed for its volumes.',
  },
  'no-room': {
    why: 'after a failover no agent would have the resources or the quota for the users of its volumes',
    remedy: "Add an agent, free resources on the others, or raise the role's quota.",
  },
  'per-agent': { why: 'it runs one instance per agent', remedy: 'Add an agent that meets its constraints.' },
  'never-replaced': {
    why: '`unreachable.replaceAfter` is `never`, as by default for the only writer of a network share',
    remedy: 'Set `unreachable.replaceAfter` to a duration, if an instance may safely run twice.',
  },
  'lost-writer': {
    why: 'its task may still write to a network share',
    remedy: 'Change `lostAfter`, if a task may safely run twice.',
  },
  'no-retries': { why: '`retries` is 0', remedy: 'Set `retries`, if a task may safely run twice.' },
};

/**
 * Returns what the host's loss would do to a service or job. Empty for a service that keeps a ready instance, and whose
 * lost instances would all be replaced.
 */
export function workloadEffects(outcome: WorkloadOutcome, lostAgentIds: ReadonlySet<string>): Effect[] {
  const { kind, name, instances } = outcome.workload;
  const ready = instances.filter((one) => one.ready);
  const isReadyOnlyHere = ready.length > 0 && ready.every(({ agentId }) => lostAgentIds.has(agentId));
  const isDown = kind === 'service' && (isReadyOnlyHere || outcome.lost === instances.length);
  const lines =
    kind === 'job' ? [jobLine(outcome)] : isDown ? outageLines(outcome) : notReplacedLines(outcome);
  return [...lines, ...unplacedLines(outcome, isDown)].map((line) => ({
    ...line,
    subject_kind: kind,
    subject: name,
  }));
}

/** Describes a service's outage. One instance that fails over ends the outage, even if the others stay down. */
function outageLines(fate: WorkloadOutcome): Line[] {
  if (!fate.failingOver) return [outageLine(fate)];
  const pause = outageLine({ ...fate, workload: { ...fate.workload, tie: 'automatic-failover' } });
  const [shortfall] = notReplacedLines(fate);
  return [{ ...pause, remedy: shortfall!.remedy }, shortfall!];
}

function outageLine({ workload, lost, replaced, unplaced, movesOnTo }: WorkloadOutcome): Line {
  const { name, tie, instances, desired } = workload;
  const isAll = lost === instances.length;
  const what = !isAll
    ? 'every instance that is ready'
    : lost === 1
      ? 'its only instance'
      : `all ${lost} of its instances`;
  const code = instances.length === 1 ? 'single-instance' : 'all-instances';
  const loses = `Service ${name} would lose ${what}`;
  if (tie === 'automatic-failover' && movesOnTo !== undefined)
    return {
      code,
      severity: 'warning',
      summary: `${loses}, and be down until its volumes have failed over and all their data is copied on to ${movesOnTo}.`,
      remedy: 'To shorten the outage, free resources on the agent that has the copy.',
    };
  if (tie === 'automatic-failover')
    return {
      code,
      severity: 'warning',
      summary: `${loses}, and be down until its volumes have failed over.`,
      remedy: TIES[tie].remedy,
    };
  if (tie !== null)
    return {
      code,
      severity: 'critical',
      summary: `${loses} and stay down, because ${TIES[tie].why}.`,
      remedy: TIES[tie].remedy,
    };
  const remedy =
    desired === 1
      ? `Run a second instance on another host: \`tepui services scale ${shellWord(name)} 2\`.`
      : isAll && lost >= desired
        ? `Spread its instances over several hosts with \`tepui services rebalance ${shellWord(name)}\`, or with the constraint \`hostname UNIQUE\`.`
        : `Make its other instances ready; see \`tepui explain ${shellWord(name)}\`.`;
  return unplaced !== null && replaced === 0
    ? {
        code,
        severity: 'critical',
        summary: `${loses} and stay down.`,
        remedy: 'First provide another agent on which it can start.',
      }
    : { code, severity: 'warning', summary: `${loses}, and be down until another is ready.`, remedy };
}

function notReplacedLines({
  workload: { name, tie, instances },
  lost,
  failingOver = 0,
}: WorkloadOutcome): Line[] {
  if (tie === null || tie === 'per-agent') return [];
  const summary = `Service ${name} would be left with ${instances.length - lost + failingOver} of its ${instances.length} instances, because ${TIES[tie].why}.`;
  return [{ code: 'not-replaced', severity: 'warning', summary, remedy: TIES[tie].remedy }];
}

function jobLine({ workload: { name, tie }, lost }: ForecastOutcome): Line {
  const then =
    tie === null
      ? 'and try again after `lostAfter` if it has retries left'
      : `and not try again elsewhere, because ${TIES[tie].why}`;
  return {
    code: 'job',
    severity: 'warning',
    summary: `Job ${name} would lose ${counted(lost, 'running task')}, ${then}.`,
    remedy: tie === null ? 'Let a long task save its progress outside the host.' : TIES[tie].remedy,
  };
}

function unplacedLines(
  { workload: { kind, name, request, networkOf }, replaced, unplaced }: ForecastOutcome,
  isDown: boolean,
): Line[] {
  if (unplaced === null) return [];
  const { count, cause, reason } = unplaced;
  const what = `${counted(count, kind === 'job' ? 'task' : 'instance')} of ${kind} ${name}`;
  const severity = isDown && replaced === 0 ? 'critical' : 'warning';
  if (cause === 'network') {
    const summary = `${what} could not start elsewhere, because it uses the network of ${networkOf}, which would stay down.`;
    return [{ code: 'no-fit', severity, summary, remedy: `Follow the advice for ${networkOf}.` }];
  }
  if (cause === 'image') {
    const summary = `${what} could not start elsewhere, because the image's registry is on this host: ${reason}.`;
    const remedy =
      'Keep the image in a registry that does not depend on this host, or run an instance on another host now.';
    return [{ code: 'image', severity, summary, remedy }];
  }
  const summary = `${what} would fit on no other agent${request.preempt === true ? ' without preemption' : ''}: ${reason}.`;
  const remedy =
    cause === 'quota'
      ? `Raise the limit of role ${request.role} or of its parents with \`tepui quota set\`.`
      : "Add an agent, free resources on the others, or relax the spec's constraints and fixed ports.";
  return [{ code: 'no-fit', severity, summary, remedy }];
}
