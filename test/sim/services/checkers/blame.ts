import { prerequisitesOf, requiredJobs, type ServiceSpec } from '../../../../lib/workloads/spec/index.js';
import { matches } from '../capacity.js';
import type { Observer } from '../events.js';
import type { Leader } from '../leader.js';
import { AGENT_TIMEOUT_MS } from '../masters.js';
import type { Release } from '../release.js';
import type { Cluster } from '../cluster.js';
import { Violation } from '../../violation.js';
import { answeredThroughout, failuresOf, isReplicated, peerOf, shown } from './facts.js';

/** The deployment of a good program fails only for a reason. One broken or lost agent is none, and neither is a clock. */
export class Blame implements Observer {
  private readonly cluster: Cluster;
  /** The versions whose failure has been evaluated, by `createdMs`, name and number. */
  private readonly evaluated = new Set<string>();
  private readonly completed: Set<string> = new Set();

  constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  released({ rollback, version }: Release, before: Release | undefined): void {
    if (rollback !== undefined && version !== before!.version)
      this.evaluate(before as Release<ServiceSpec>, rollback.reason);
  }

  tick(leader: Leader): void {
    for (const release of this.cluster.releases.services()) {
      const deployment = shown(leader, release.spec.name)?.deployment;
      if (deployment?.state === 'failed') this.evaluate(release, deployment.message);
      if (deployment?.state === 'complete') this.countSuccess(release);
    }
  }

  private evaluate(release: Release<ServiceSpec>, reason: string): void {
    const { spec, program, version } = release;
    const { releases, masters, cases } = this.cluster;
    if (this.evaluated.has(versionKey(release))) return;
    this.evaluated.add(versionKey(release));
    if (!program.isGood) return;
    const fromMs = beginningOf(releases.of(spec.name), release);
    const excuse = this.excuseFor(release, fromMs);
    if (excuse !== null) return cases.excuse('blame', excuse);
    const hasFailures = this.cluster.tasksRunning(release).flatMap(failuresOf).length > 0;
    const rule = hasFailures ? 'local-failure' : masters.steppedMs > fromMs ? 'durations' : 'progress';
    throw new Violation(
      rule,
      `version ${version} of ${spec.name} is good and had room, but failed: ${reason}`,
    );
  }

  /** A deployment that succeeds counts as evaluated only if its failure would not have been excused. */
  private countSuccess(release: Release<ServiceSpec>): void {
    const { releases, cases } = this.cluster;
    if (!release.program.isGood || this.completed.has(versionKey(release))) return;
    this.completed.add(versionKey(release));
    const excuse = this.excuseFor(release, beginningOf(releases.of(release.spec.name), release));
    if (excuse === null) cases.evaluate('blame');
    else cases.excuse('blame', excuse);
  }

  private excuseFor(release: Release<ServiceSpec>, fromMs: number): string | null {
    const { spec } = release;
    const { capacity, operator } = this.cluster;
    const tasks = this.cluster.tasksRunning(release);
    const hasBegun = tasks.some((task) => task.release!.version === release.version);
    if (!hasBegun && this.lackedDependency(spec, fromMs)) return 'a dependency failed';
    if (!hasBegun && this.lackedAddress(spec)) return 'a lookup was empty';
    if (operator.volumes.movesOf(spec, fromMs).length > 0) return 'a move';
    const eligible = capacity.eligible(spec);
    const sinceMs = fromMs - AGENT_TIMEOUT_MS;
    const faulty = eligible.filter((one) => Math.max(one.partitionMs, one.brokenMs) > sinceMs);
    const troubled = eligible.filter((one) => faulty.includes(one) || one.drainedMs > sinceMs);
    const roomy = eligible.filter(
      (one) => !troubled.includes(one) && capacity.hadCapacity(one, spec, fromMs),
    );
    const isFailing = tasks.some(
      (task) => (task.lackedFile || !faulty.includes(task.agent)) && failuresOf(task).length > 0,
    );
    if (isFailing && tasks.flatMap(failuresOf).length >= spec.update.maxFailures) return 'injected crashes';
    if (faulty.length > 1) return 'several agents failed';
    if (roomy.length === 0) return 'no space';
    // One agent with space can take all its instances.
    if (isReplicated(spec) && spec.constraints.every(({ operator: kind }) => kind === 'LIKE')) return null;
    if (roomy.length + troubled.length < eligible.length) return 'no space';
    return troubled.length <= 1 && this.fits(release, troubled[0], fromMs) ? null : 'too few agents';
  }

  /** Whether a service of `dependsOn` has failed, gone back or been taken away since then, or a job's task has not finished. */
  private lackedDependency(spec: ServiceSpec, fromMs: number): boolean {
    const { releases, agents } = this.cluster;
    const services = prerequisitesOf(spec).flatMap((name) => releases.since(name, fromMs));
    return (
      services.some(
        (one) =>
          one.deleted === true ||
          one.stopped !== undefined ||
          this.evaluated.has(versionKey(one)) ||
          (one.cause === 'undo' && one.fromMs >= fromMs),
      ) ||
      requiredJobs(spec).some(
        (name) =>
          // A launch on a lost agent never arrives.
          agents.some(({ partitionMs }) => partitionMs > fromMs) ||
          this.cluster
            .tasksOf(name)
            .some(({ endedMs, processes }) => endedMs > fromMs && processes[0]?.ending !== 'finished'),
      )
    );
  }

  /** Whether no instance of the service that it looks up has been ready for the last seconds. */
  private lackedAddress(spec: ServiceSpec): boolean {
    const { balancer, nowMs } = this.cluster;
    const peer = peerOf(spec);
    return (
      peer !== undefined &&
      !balancer.routed(peer).some((task) => answeredThroughout(task, nowMs - 5_000, nowMs))
    );
  }

  /**
   * Whether the release can do without the agent. An update needs no more capacity than the instances that it found
   * had.
   */
  private fits(
    release: Release<ServiceSpec>,
    lost: Cluster['agents'][number] | undefined,
    fromMs: number,
  ): boolean {
    const { spec } = release;
    const left = this.cluster.agents.filter((one) => one !== lost && matches(one, spec));
    if (lost !== undefined && (!isReplicated(spec) || left.length === 0)) return false;
    const [rule] = spec.constraints;
    if (rule?.operator === 'GROUP_BY') return lost === undefined;
    const each =
      rule?.operator === 'UNIQUE' ? 1 : rule?.operator === 'MAX_PER' ? Number(rule.value) : Infinity;
    const since = this.cluster.releases.since(spec.name, fromMs);
    const wanted = Math.max(...since.map((one) => Number(one.spec.instances) || 0));
    if (wanted <= each * left.length) return true;
    // A stop gives up the places of the instances, so the next start needs capacity for all.
    if (since.some((one) => one.stopped !== undefined)) return false;
    const had = this.cluster
      .tasksOf(spec.name)
      .filter(
        (one) =>
          one.launchedMs < fromMs &&
          one.killedMs > fromMs &&
          one.endedMs > fromMs &&
          one.release!.hash !== release.hash,
      );
    const wasWhole =
      had.length === wanted &&
      had.every((one) => one.program.isGood && one.release!.hash === had[0]!.release!.hash);
    return lost !== undefined && lost.brokenMs < 0 && wasWhole && wanted <= each * (left.length + 1);
  }
}

function versionKey({ createdMs, spec, version }: Release): string {
  return `${createdMs} ${spec.name} ${version}`;
}

function beginningOf(history: readonly Release[], release: Release): number {
  return history.find((one) => versionKey(one) === versionKey(release))!.fromMs;
}
