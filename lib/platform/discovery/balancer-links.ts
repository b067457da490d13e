import { randomUUID } from 'node:crypto';
import type { Timers } from '../../base/primitives/index.js';
import type { Caller } from '../../protocol/net/index.js';
import type { api } from '../../protocol/wire/index.js';

type Access = Caller['access'];

/** One client's watch of the whole service catalogue, through which this master can send the client questions. */
export interface BalancerLink {
  /** The load balancer's id, host and release. Absent unless the watcher is a load balancer that reports traffic. */
  readonly identity: api.BalancerIdentity | undefined;
  readonly access: Access;
  readonly send: (question: api.BalancerQuestion) => void;
}

export interface AnsweredBalancer extends api.BalancerAnswer {
  readonly identity: api.BalancerIdentity;
  readonly access: Access;
}

export const ANSWER_MS = 2000;
const MOST_OPEN_QUESTIONS = 10_000;

/**
 * Sends questions to the load balancers that watch this master. A question goes through the watch's stream, and its answer
 * arrives as a separate call.
 */
export class BalancerLinks {
  private readonly master: string;
  private readonly timers: Timers;
  private readonly links: Set<BalancerLink> = new Set();
  private readonly open: Map<string, (answer: api.BalancerAnswer) => void> = new Map();

  constructor(master: string, timers: Timers) {
    this.master = master;
    this.timers = timers;
  }

  get size(): number {
    return this.links.size;
  }

  /** Adds a watch, and returns a function that removes it. */
  attach(link: BalancerLink): () => void {
    this.links.add(link);
    return () => void this.links.delete(link);
  }

  /** Returns the principals of the watchers that run another release than `release`, or that name no release. */
  principalsNotOn(release: string): string[] {
    const others = [...this.links].filter(({ identity }) => identity?.release !== release);
    return [...new Set(others.map(({ access }) => access.principal.name))];
  }

  answered(answer: api.BalancerAnswer): void {
    this.open.get(answer.id)?.(answer);
  }

  /** Asks the load balancers, or only those that may read `service`. `gaps` says whose answers are missing, and why. */
  async ask(
    service: api.DiscoveredService | undefined,
    questionFor: (balancerId: string) => Pick<api.BalancerQuestion, 'owner' | 'log'>,
  ): Promise<{ answers: AnsweredBalancer[]; gaps: string[] }> {
    const answers = new Map<string, AnsweredBalancer>();
    const gaps: string[] = [];
    const askOne = async ({ identity, access, send }: BalancerLink): Promise<unknown> => {
      if (service !== undefined && !mayRead(access, service)) return undefined;
      if (identity === undefined)
        return gaps.push(
          'a client of the service catalogue does not report. If it is a load balancer, it may keep no log and ignore maintenance',
        );
      const subject = `the load balancer on ${identity.host.slice(0, 255)}`;
      // Require `certificate.serve`, or any client that may read a service could forge the service's access log.
      if (!access.allows('certificate.serve'))
        return gaps.push(`${subject} may not report; give its token the action certificate.serve`);
      const answer = await this.call(send, questionFor(identity.id));
      if (answer.fault !== '') return gaps.push(`${subject} did not report: ${answer.fault}`);
      return answers.set(identity.id, { ...answer, identity, access });
    };
    await Promise.all([...this.links].map(askOne));
    return { answers: [...answers.values()], gaps };
  }

  private call(
    send: BalancerLink['send'],
    question: Pick<api.BalancerQuestion, 'owner' | 'log'>,
  ): Promise<api.BalancerAnswer> {
    const address = { id: randomUUID(), master: this.master };
    if (this.open.size >= MOST_OPEN_QUESTIONS)
      return Promise.resolve({ ...address, fault: 'its master is overloaded' });
    return new Promise((resolve) => {
      const timer = this.timers.after(ANSWER_MS, () =>
        this.answered({ ...address, fault: `no answer within ${ANSWER_MS / 1000} s` }),
      );
      this.open.set(address.id, (answer) => {
        timer.cancel();
        this.open.delete(address.id);
        resolve(answer);
      });
      send({ ...address, ...question });
    });
  }
}

export function mayRead(access: Access, { name, role }: api.DiscoveredService): boolean {
  return access.allows('service.read', { name, role });
}
