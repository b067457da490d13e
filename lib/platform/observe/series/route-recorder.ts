import type { TimerHandle } from '../../../base/primitives/index.js';
import { STATUS_CLASSES } from '../../discovery/index.js';
import { SampleSender, formatSamples, type SampleLabels } from '../../../workloads/history/index.js';
import { SAMPLE_MS, everySample } from '../../../cluster/metrics/index.js';
import { eachInSlices, mapInSlices } from '../../../base/offload/index.js';
import { agentName } from '../../../consensus/state/index.js';
import { routeLabel } from '../metrics/routes.js';
import type { TrafficSurvey } from '../routes/traffic-survey.js';
import type { ObservedMaster } from '../source.js';

const MOST_ROUTES = 2000;

type Counts = Record<'requests' | 'clientErrors' | 'serverErrors' | 'durationMs', number>;

const NO_COUNTS: Readonly<Counts> = { requests: 0, clientErrors: 0, serverErrors: 0, durationMs: 0 };

/**
 * Writes the traffic of the load balancers that watch this master to the history stores. No timer runs while history is
 * off.
 */
export class RouteRecorder {
  private readonly source: ObservedMaster;
  private readonly survey: TrafficSurvey;
  private readonly sender: SampleSender;
  /** Maps the JSON of each route's labels to its counters at the last sample. They count from the load balancer's start. */
  private counts: ReadonlyMap<string, Counts> = new Map();
  private countedMs = 0;
  private timer: TimerHandle | undefined;

  constructor(source: ObservedMaster, survey: TrafficSurvey) {
    this.source = source;
    this.survey = survey;
    this.sender = new SampleSender(() => source.history.stores('metrics'), source);
  }

  /** Starts to record, and returns a function that stops it. */
  start(): () => void {
    const { history } = this.source;
    const stopListening = history.listen(() => {
      void this.sender.send();
      if (history.stores('metrics').length === 0) this.pause();
      else this.timer ??= everySample(this.source, (timeMs) => this.record(timeMs));
    });
    return () => {
      stopListening();
      this.pause();
    };
  }

  private pause(): void {
    this.timer?.cancel();
    this.timer = undefined;
  }

  private async record(timeMs: number): Promise<void> {
    const earlier = timeMs - this.countedMs === SAMPLE_MS ? this.counts : undefined;
    this.counts = this.survey.links.size === 0 ? new Map() : await this.count();
    this.countedMs = timeMs;
    const texts = await mapInSlices([...this.counts], ([key, now]) => {
      const before = earlier?.get(key);
      if (before === undefined) return '';
      const base = now.requests < before.requests ? NO_COUNTS : before;
      const rate = (name: keyof Counts): number => (1000 * Math.max(0, now[name] - base[name])) / SAMPLE_MS;
      const values = {
        requests_per_second: rate('requests'),
        client_errors_per_second: rate('clientErrors'),
        server_errors_per_second: rate('serverErrors'),
        response_ms_per_second: rate('durationMs'),
      };
      return formatSamples('route', JSON.parse(key) as SampleLabels, values, timeMs);
    });
    void this.sender.send({ timeMs, text: texts.join('') });
  }

  private async count(): Promise<Map<string, Counts>> {
    const { directory, replica } = this.source;
    const { reports } = await this.survey.ownReports('');
    const names = new Map(
      replica.stateMachine.agents.list().map((agent) => [agent.hostname, agentName(agent)]),
    );
    const all = new Map<string, Counts>();
    for (const { host, routes } of reports)
      await eachInSlices(routes, (route) => {
        const { service: name, by_status: byStatus } = route;
        const role = directory.services.get(name)?.role;
        // Label the sample with this master, since two load balancers on one host may watch different masters.
        const key = JSON.stringify({
          host: names.get(host) ?? host,
          master: replica.memberId,
          kind: 'service',
          role,
          name,
          route: routeLabel(route),
        });
        const counts = all.get(key) ?? { ...NO_COUNTS };
        if (role !== undefined && all.size < MOST_ROUTES) all.set(key, counts);
        counts.requests += byStatus.reduce((a, b) => a + b, 0);
        counts.clientErrors += byStatus[STATUS_CLASSES.indexOf('4xx')] ?? 0;
        counts.serverErrors += byStatus[STATUS_CLASSES.indexOf('5xx')] ?? 0;
        counts.durationMs += route.duration_sum_ms;
      });
    return all;
  }
}
