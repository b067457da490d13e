// Searches the task logs on the agents. The masters may have forgotten where a service ran, so all agents are asked, up to
// a limit.
import { setTimeout as delay } from 'node:timers/promises';
import { MINUTE_MS, TepuiError, utf8Decode } from '../../../base/primitives/index.js';
import {
  toSearchCall,
  type Matches,
  type SearchQuestion,
  type TargetsAnswer,
} from '../../../workloads/history/index.js';
import { filterInSlices, inSlice } from '../../../base/offload/index.js';
import { agentName, type AgentView } from '../../../consensus/state/index.js';
import { agentReply, type api } from '../../../protocol/wire/index.js';
import type { ObservedMaster } from '../source.js';
import type { Search } from './request.js';

const MOST_AGENTS = 500;
const CALLS_AT_ONCE = 50;
/**
 * The timeout of a search's first step, which asks each agent whose logs it has. It is short, so that a hanging agent
 * leaves the others time to send their lines.
 */
const TARGETS_MS = 2500;
/** The wait before an overloaded call is repeated. The relay to the agents renews its budget every 100 ms. */
const RETRY_MS = 100;
const ANSWER_BYTES = { shared: 768 << 10, least: 8 << 10 };
const MOST_NAMED = 5;

interface Holder {
  readonly agent: AgentView;
  readonly targets: readonly string[];
}

type Fault = 'silent' | 'removed' | 'unasked';

export class AgentSearch {
  private readonly source: ObservedMaster;
  private readonly search: Search;
  private readonly faults: Record<Fault, AgentView[]> = { silent: [], removed: [], unasked: [] };
  private readonly reported: api.LogGap[] = [];
  private deletedUntilMs = 0;

  constructor(source: ObservedMaster, search: Search) {
    this.source = source;
    this.search = search;
  }

  async lines(skipsUntimed: boolean): Promise<Matches[]> {
    const { selector, range } = this.search;
    const holders = await this.findHolders();
    const maxBytes = Math.max(ANSWER_BYTES.least, ANSWER_BYTES.shared / holders.length);
    return this.each(holders, async ({ agent, targets }) => {
      const question = { step: 'lines', selector, targets, range, maxBytes, skipsUntimed } as const;
      const { lines, reached, gaps } = await this.ask<Matches & { gaps: api.LogGap[] }>(agent, question);
      this.reported.push(...gaps);
      const host = agentName(agent);
      return { lines: lines.map((line) => Object.assign(line, { host })), reached };
    });
  }

  async tasks(): Promise<api.SearchedTask[][]> {
    const { selector } = this.search;
    return this.each(await this.findHolders(), ({ agent, targets }) =>
      this.ask<api.SearchedTask[]>(agent, { step: 'tasks', selector, targets }),
    );
  }

  /**
   * Returns the reasons why the result may be incomplete. `isStored` says that a history store has answered, in which case
   * the sandboxes that agents have deleted do not matter.
   */
  gaps(isStored: boolean): api.LogGap[] {
    const { concernsMs, selector } = this.search;
    const { silent, removed, unasked } = this.faults;
    const gaps = [...this.reported];
    const note = (agents: readonly AgentView[], cause: string, text: (names: string) => string): void => {
      if (agents.length > 0) gaps.push({ cause, message: text(this.names(agents)) });
    };
    const begunMs = this.source.history
      .stores('logs')
      .map(({ address }) => address.addedMs ?? address.installedMs ?? 0);
    // An agent that left after this time had already sent all lines of the searched span to a store.
    const sentMs = Math.max(selector.untilMs, Math.min(...begunMs)) + 10 * MINUTE_MS;
    const matters = ({ status }: AgentView): boolean =>
      !isStored || status.kind === 'connected' || status.sinceMs < sentMs;
    const lost = isStored
      ? 'lines from there that none of the present stores has received are'
      : 'any output there is';
    note(silent.filter(matters), 'agent', (names) => `no answer from ${names}, so ${lost} missing`);
    note(removed.filter(matters), 'agent', (names) => `${names} left the cluster, so ${lost} missing`);
    note(
      unasked,
      'limit',
      (names) => `a search asks ${MOST_AGENTS} agents, and not ${names}, so ${lost} missing`,
    );
    if (!isStored && silent.length + unasked.length > 0)
      gaps.push({
        cause: 'unanswered',
        message: 'not every agent was searched, so the result is incomplete',
      });
    if (!isStored && this.deletedUntilMs > concernsMs) {
      const until = new Date(this.deletedUntilMs).toISOString();
      gaps.push({
        cause: 'retention',
        message: `the agents may no longer have tasks that ended before ${until}; the package history keeps output for longer`,
      });
    }
    return gaps;
  }

  private names(agents: readonly AgentView[]): string {
    if (!this.search.access.allows('agent.read', {})) return 'some agents';
    const names = agents.map(agentName).sort();
    const more = names.length > MOST_NAMED ? ` and ${names.length - MOST_NAMED} more` : '';
    return `${names.length === 1 ? 'agent' : 'agents'} ${names.slice(0, MOST_NAMED).join(', ')}${more}`;
  }

  private async findHolders(): Promise<Holder[]> {
    const { agents, selector, concernsMs, mayRead } = this.search;
    const asked: { agent: AgentView }[] = [];
    for (const agent of agents) {
      const { status } = agent;
      if (status.kind === 'removed') {
        if (status.sinceMs >= concernsMs) this.faults.removed.push(agent);
      } else if (status.kind !== 'connected') this.faults.silent.push(agent);
      else if (asked.length === MOST_AGENTS) this.faults.unasked.push(agent);
      else asked.push({ agent });
    }
    const holders = await this.each(asked, async ({ agent }) => {
      const answer = await this.ask<TargetsAnswer>(agent, { step: 'targets', selector });
      this.deletedUntilMs = Math.max(this.deletedUntilMs, answer.deletedUntilMs);
      return { agent, targets: await filterInSlices(answer.targets, mayRead) };
    });
    return holders.filter(({ targets }) => targets.length > 0);
  }

  private async each<Item extends { readonly agent: AgentView }, Result>(
    items: readonly Item[],
    call: (item: Item) => Promise<Result>,
  ): Promise<Result[]> {
    const results: Result[] = [];
    const queue = items.values();
    const work = async (): Promise<void> => {
      for (const item of queue)
        await call(item).then(
          (result) => results.push(result),
          () => this.faults.silent.push(item.agent),
        );
    };
    await Promise.all(items.slice(0, CALLS_AT_ONCE).map(work));
    return results;
  }

  private async ask<Answer>({ agentId }: AgentView, question: SearchQuestion): Promise<Answer> {
    const { signal } = this.search;
    for (;;) {
      signal.throwIfAborted();
      let timer: NodeJS.Timeout | undefined;
      const answer = await new Promise<Uint8Array | TepuiError>((resolve) => {
        const giveUp = (): void => resolve(new TepuiError('DEADLINE', 'the agent did not answer in time'));
        signal.addEventListener('abort', giveUp);
        if (question.step === 'targets') timer = setTimeout(giveUp, TARGETS_MS);
        this.source.agents.relay.call({ agent_id: agentId, search: toSearchCall(question) }, resolve);
      });
      clearTimeout(timer);
      if (!(answer instanceof TepuiError))
        return inSlice(() => JSON.parse(utf8Decode(agentReply.decode(answer).output!.data)) as Answer);
      if (answer.code !== 'OVERLOADED') throw answer;
      await delay(RETRY_MS);
    }
  }
}
