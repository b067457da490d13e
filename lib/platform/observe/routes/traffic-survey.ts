import {
  ANSWER_MS,
  BalancerLinks,
  NO_REQUESTS,
  addRecent,
  mayRead,
  trafficOwner,
} from '../../discovery/index.js';
import { PUSH_TOPICS } from '../../../cluster/master/index.js';
import { eachInSlices } from '../../../base/offload/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { PeerQueries } from '../peers.js';
import type { ObservedMaster } from '../source.js';

/** A route's recent traffic, summed over those load balancers of one master that report the same settings for the route. */
export interface ServedRoute extends Omit<api.RouteTraffic, 'by_status' | 'by_duration' | 'duration_sum_ms'> {
  readonly balancers: number;
  readonly recent: api.RecentRequests;
}

export interface SurveyedTraffic {
  readonly routes: readonly ServedRoute[];
  readonly faults: readonly api.TrafficReportFault[];
  readonly gaps: readonly string[];
}

export interface HostReport extends api.TrafficReport {
  readonly host: string;
}

type Question =
  | { readonly kind: 'outdated' }
  | { readonly kind: 'traffic'; readonly service: string }
  | { readonly kind: 'log'; readonly owner: string; readonly request: api.ReadAccessLogRequest }
  | { readonly kind: 'answer'; readonly answer: api.BalancerAnswer };

interface Gathered<Part> {
  readonly parts: Part[];
  readonly gaps: string[];
}

interface Watched {
  readonly watchers: number;
}

const PACKAGE_SERVICE = 'lb/proxy';
const PEER_MS = ANSWER_MS + 1000;
/** The size of an access log's page. A master's load balancers split `shared`, and `least` fits the longest line. */
const PAGE_BYTES = { shared: 256 << 10, least: 8 << 10 };

/** Queries all load balancers, each through the master that it watches. The survey stores nothing, and needs no leader. */
export class TrafficSurvey {
  readonly links: BalancerLinks;
  private readonly source: ObservedMaster;
  private readonly peers: PeerQueries<Question>;

  constructor(source: ObservedMaster) {
    this.source = source;
    this.links = new BalancerLinks(source.replica.memberId, source.timers);
    const topics = { question: PUSH_TOPICS.trafficQuestion, answer: PUSH_TOPICS.trafficAnswer };
    this.peers = new PeerQueries(source, (question) => this.answerPeer(question), topics);
  }

  /** Starts to answer the other masters, and returns a function that stops it. */
  start(): () => void {
    return this.peers.start();
  }

  /** Returns the traffic of a service's routes from all load balancers, or of all routes if `service` is empty. */
  async traffic(service: string): Promise<SurveyedTraffic> {
    const { parts, gaps } = await this.askMasters<SurveyedTraffic>({ kind: 'traffic', service });
    return {
      routes: parts.flatMap(({ routes }) => routes),
      faults: parts.flatMap(({ faults }) => faults),
      gaps,
    };
  }

  async log(owner: string, request: api.ReadAccessLogRequest): Promise<api.ReadAccessLogReply> {
    const { parts, gaps } = await this.askMasters<api.ReadAccessLogReply>({ kind: 'log', owner, request });
    // Keep one page for each load balancer, since a load balancer that changes its master may briefly watch both.
    const byId = new Map(parts.flatMap(({ pages }) => pages).map((page) => [page.balancer!.id, page]));
    return { pages: [...byId.values()], gaps };
  }

  /** Returns the principals of the load balancers that run another release than their master. */
  async outdated(): Promise<Set<string>> {
    const { parts } = await this.askMasters<{ principals: string[]; gaps: [] }>({ kind: 'outdated' });
    return new Set(parts.flatMap(({ principals }) => principals));
  }

  /** Forwards a load balancer's answer to the master that asked, since the load balancer may have called another master. */
  async deliver(answer: api.BalancerAnswer): Promise<void> {
    const master = this.masters().find((id) => id === answer.master);
    if (master !== undefined) await this.peers.ask(master, { kind: 'answer', answer }, PEER_MS);
  }

  /** Returns the reports of the load balancers that watch this master, without the routes of deleted services. */
  async ownReports(only: string): Promise<{ reports: HostReport[]; gaps: string[] }> {
    const { services } = this.source.directory;
    const wanted = services.get(only);
    const { answers, gaps } = await this.links.ask(wanted, () => ({
      owner: wanted ? trafficOwner(wanted) : '',
    }));
    const reports: HostReport[] = [];
    await eachInSlices(answers, ({ traffic, access, identity: { host } }) => {
      if (traffic === undefined) return;
      if (traffic.truncated)
        gaps.push(`the load balancer on ${host} has too many routes for one report; name a service`);
      const routes = traffic.routes.filter((route) => {
        const service = services.get(route.service);
        return service !== undefined && trafficOwner(service) === route.owner && mayRead(access, service);
      });
      reports.push({ ...traffic, routes, host });
    });
    return { reports, gaps };
  }

  private masters(): ReturnType<PeerQueries<Question>['connected']> {
    return [this.source.replica.memberId, ...this.peers.connected()];
  }

  private async askMasters<Part extends Pick<SurveyedTraffic, 'gaps'>>(
    question: Question,
  ): Promise<Gathered<Part>> {
    const { replica } = this.source;
    await this.source.directory.refresh();
    const parts: (Part & Watched)[] = [];
    const gaps =
      replica.leadership().kind === 'none'
        ? ['load balancers do not report to a master without a leader']
        : [];
    await Promise.all(
      this.masters().map((id) =>
        this.peers.ask<Part & Watched>(id, question, PEER_MS).then(
          (part) => parts.push(part),
          () => gaps.push(`master ${id} did not answer for the load balancers that are connected to it`),
        ),
      ),
    );
    // Report a gap if there are fewer watchers than `lb` instances: a frozen or cut-off one watches no master, but keeps
    // serving.
    const running =
      this.source.directory.services.get(PACKAGE_SERVICE)?.instances.filter(({ ready }) => ready) ?? [];
    if (parts.reduce((sum, { watchers }) => sum + watchers, 0) < running.length)
      gaps.push(`an instance of ${PACKAGE_SERVICE} is not connected to a master, and keeps its last routes`);
    return { parts, gaps: [...new Set([...gaps, ...parts.flatMap((part) => part.gaps)])] };
  }

  private async answerPeer(question: Question): Promise<unknown> {
    const watchers = this.links.size;
    if (question.kind === 'traffic') return { watchers, ...(await this.ownTraffic(question.service)) };
    if (question.kind === 'outdated')
      return { watchers, gaps: [], principals: this.links.principalsNotOn(this.source.host.release) };
    if (question.kind === 'log')
      return { watchers, ...(await this.ownPages(question.owner, question.request)) };
    return this.links.answered(question.answer);
  }

  private async ownTraffic(only: string): Promise<SurveyedTraffic> {
    const { reports, gaps } = await this.ownReports(only);
    const sums = new Map<string, ServedRoute>();
    await eachInSlices(
      reports.flatMap(({ routes }) => routes),
      ({
        recent = NO_REQUESTS,
        by_status: _statuses,
        by_duration: _durations,
        duration_sum_ms: _sum,
        ...route
      }) => {
        const key = JSON.stringify(route);
        const sum = sums.get(key) ?? { balancers: 0, recent: NO_REQUESTS };
        sums.set(key, { ...route, balancers: sum.balancers + 1, recent: addRecent(sum.recent, recent) });
      },
    );
    const faults = new Map(reports.flatMap((one) => one.faults).map((one) => [JSON.stringify(one), one]));
    return { routes: [...sums.values()], faults: [...faults.values()], gaps };
  }

  private async ownPages(
    owner: string,
    { service: name, offsets, ...start }: api.ReadAccessLogRequest,
  ): Promise<api.ReadAccessLogReply> {
    const service = this.source.directory.services.get(name);
    if (service === undefined) return { pages: [], gaps: [] };
    const maxBytes = Math.max(PAGE_BYTES.least, Math.floor(PAGE_BYTES.shared / this.links.size));
    const { answers, gaps } = await this.links.ask(service, (id) => ({
      owner,
      log: { ...start, ...(Object.hasOwn(offsets, id) && { offset: offsets[id]! }), max_bytes: maxBytes },
    }));
    return {
      pages: answers.flatMap(({ page, identity }) => (page ? { ...page, balancer: identity } : [])),
      gaps,
    };
  }
}
