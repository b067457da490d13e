import { FULL_ACCESS } from '../../../lib/protocol/auth/index.js';
import { TepuiError } from '../../../lib/base/primitives/index.js';
import type { Context } from '../../../lib/interfaces/cli/context.js';
import { follow } from '../../../lib/interfaces/cli/services/follow.js';
import type { AwaitedJob } from '../../../lib/interfaces/cli/services/job-progress.js';
import type { Awaited, DeploymentProgress } from '../../../lib/interfaces/cli/services/progress.js';
import type { Operator as Client } from '../../../lib/client/index.js';
import { Jobs } from '../../../lib/client/operator/jobs.js';
import { Services, type Invoke } from '../../../lib/client/operator/services.js';
import type { Caller } from '../../../lib/protocol/net/index.js';
import { isOneOff, type JobInput, type ServiceInput } from '../../../lib/workloads/spec/index.js';
import type { master } from '../../../lib/protocol/wire/index.js';
import type { HostState } from './host-state.js';
import type { Fleet } from './fleet.js';
import type { Answer } from './events.js';
import type { Leader } from './leader.js';
import { VolumeRequests } from './volume-requests.js';

const RETRY_MS = 200;
const CALLER = { access: FULL_ACCESS } as Caller;

/** People at their terminals: the SDK, and the CLI's way to follow a deployment, on the leader's handlers. */
export class Operator {
  readonly services: Services;
  readonly jobs: Jobs;
  readonly volumes: VolumeRequests;
  readonly answers: Answer[] = [];
  /** The ids of the instances that a person stopped. */
  readonly killed = new Set<string>();
  /** The services that a person has asked to rebalance. */
  readonly rebalanced = new Set<string>();
  /** When a person stopped runs of a job. */
  readonly stoppedRunsAt: number[] = [];
  /** Their drains began while the leader's clock was wrong. */
  private readonly misdated = new Set<HostState>();
  private readonly cluster: Fleet;

  constructor(cluster: Fleet) {
    this.cluster = cluster;
    this.services = new Services(this.invoke);
    this.volumes = new VolumeRequests(cluster, this.invoke);
    this.jobs = new Jobs(
      { invoke: this.invoke },
      (ms) => cluster.time.sleep(ms),
      () => {
        throw new Error('agents have no files here');
      },
    );
  }

  /** A service gets a port behind the load balancer, unless it names its ports. */
  async apply(specs: readonly (ServiceInput | JobInput)[]): Promise<void> {
    const { changes } = await this.services.apply(
      specs.map((spec) =>
        spec.kind === 'job' || spec.shared === true
          ? spec
          : { ports: [routedPort(spec.name, 'http')], ...spec },
      ),
    );
    await this.follow(
      'apply',
      changes.filter(({ kind }) => kind === 'service'),
      changes.filter(({ after }) => after?.kind === 'job' && isOneOff(after)),
    );
  }

  async change(command: string, name: string, change: Promise<{ readonly version: number }>): Promise<void> {
    const { version } = await change;
    await this.follow(command, [{ name, version: command === 'remove' ? null : version }]);
  }

  async stopOrStart(command: 'stop' | 'start', names: readonly string[]): Promise<void> {
    const { services } = await this.services[command](names);
    await this.follow(
      command,
      services.filter(({ changed }) => changed),
    );
  }

  async drain(agent: HostState, seconds: number): Promise<void> {
    if (agent.isDrained) return;
    agent.drainDeadlineMs = seconds === 0 ? Infinity : this.cluster.nowMs + seconds * 1000;
    agent.drainedMs = Infinity;
    agent.drainStartsMs.push(this.cluster.nowMs);
    if (this.cluster.masters.skewMs !== 0) this.misdated.add(agent);
    const deadline = seconds === 0 ? {} : { deadline: { seconds: String(seconds) } };
    await this.tell({ type: 'DRAIN_AGENT', drain_agent: { agent_id: { value: agent.id! }, ...deadline } });
  }

  /** The next leader is a master that starts now, so it has only the wall clock to know how old a drain is. */
  leaderCrashed(): void {
    for (const agent of this.misdated)
      if (agent.drainDeadlineMs < Infinity)
        agent.drainDeadlineMs = Math.min(agent.drainDeadlineMs, this.cluster.nowMs);
  }

  async reactivate(agent: HostState): Promise<void> {
    if (!agent.isDrained) return;
    await this.tell({ type: 'REACTIVATE_AGENT', reactivate_agent: { agent_id: { value: agent.id! } } });
    agent.drainDeadlineMs = Infinity;
    this.misdated.delete(agent);
    agent.drainedMs = this.cluster.nowMs;
  }

  private async follow(
    command: string,
    awaited: readonly Awaited[],
    jobs: readonly AwaitedJob[] = [],
  ): Promise<void> {
    const { time, events } = this.cluster;
    const answer: Answer = {
      command,
      sinceMs: time.nowMs,
      awaited,
      lines: new Map(),
      exitCode: null,
      endedMs: Infinity,
    };
    this.answers.push(answer);
    const context = {
      json: true,
      io: { onInterrupt: () => () => {}, err: () => {} },
      print: (line: DeploymentProgress) => {
        answer.lines.set(line.name, line);
        time.note(command, () => `${line.name}: ${line.message}`);
        events.emit('told', answer, line);
      },
    };
    answer.exitCode = await follow(context as unknown as Context, this as unknown as Client, awaited, jobs);
    answer.endedMs = time.nowMs;
    time.note(
      command,
      () => `${[...awaited, ...jobs].map(({ name }) => name).join(' ')}: exit ${answer.exitCode}`,
    );
  }

  readonly invoke: Invoke = ({ path, request: codec, repeatable }, given) => {
    const name = path.replace(/.*\/(.)/, (_all, first: string) => first.toLowerCase());
    const request = codec.decode(codec.encode(given as never));
    return this.ask(repeatable === true, ({ api }) =>
      (api as unknown as Record<string, (request: unknown, caller: Caller) => Promise<never>>)[name]!(
        request,
        CALLER,
      ),
    );
  };

  tell(call: master.Call): Promise<unknown> {
    return this.ask(true, ({ master }) => master.operator.call(call, FULL_ACCESS));
  }

  /** As the SDK does, it waits for a leader, and repeats what is safe to repeat. */
  async ask<T>(repeatable: boolean, call: (leader: Leader) => Promise<T>): Promise<T> {
    const { time, masters } = this.cluster;
    for (let waitMs = 1; ; waitMs = RETRY_MS) {
      await time.sleep(waitMs);
      const { leader } = masters;
      if (leader === null || masters.electedMs === Infinity) continue;
      let ended!: () => void;
      try {
        return await new Promise<T>((resolve, reject) => {
          leader.endings.add((ended = () => reject(new TepuiError('OUTCOME_UNKNOWN', 'the leader ended'))));
          call(leader).then(resolve, reject);
        });
      } catch (error) {
        const code = error instanceof TepuiError ? error.code : null;
        if (code !== 'NO_LEADER' && !(code === 'OUTCOME_UNKNOWN' && repeatable)) throw error;
      } finally {
        leader.endings.delete(ended);
      }
    }
  }
}

export function routedPort(service: string, name: string): { name: string; lb: { hosts: string[] } } {
  return { name, lb: { hosts: [`${service}.test`] } };
}
