import { createHash } from 'node:crypto';
import { appendAt } from '../../../../base/primitives/index.js';
import type { api } from '../../../../protocol/wire/index.js';
import { REDIRECT } from '../haproxy-config.js';
import { MOST_OLD_WORKERS, type Haproxy } from '../haproxy.js';
import type { BalancerPlan, RoutingRule } from '../plan.js';
import type { AccessLog } from './access-log.js';
import { RouteCounts } from './counts.js';
import { ListenerRoutes, type CountedRoute } from './listener-routes.js';
import { withoutPathParameters } from './log-format.js';
import { readLogPipe } from './log-pipe.js';

const MOST_REPORTED = 5000;
const UNUSED = { by_status: [], by_duration: [], duration_sum_ms: 0 };

interface Configuration {
  /** Maps each frontend's log tag, which begins its log lines, to the frontend's routes. */
  readonly listeners: Map<string, ListenerRoutes>;
  readonly routes: Map<string, CountedRoute>;
  readonly httpsPort: number;
}

/**
 * Counts and stores the lines of HAProxy's log, and answers the masters' questions. Each line begins with a tag that stands for
 * its frontend's routes, so the last requests of a replaced worker go to the services that had the routes then.
 */
export class BalancerTraffic {
  private readonly haproxy: Haproxy;
  private readonly log: AccessLog;
  private readonly sharedPort: number;
  /** The configurations that workers may still run, the current one first. */
  private loaded: Configuration[] = [];
  private loading: Configuration | undefined;
  private closePipe: (() => Promise<void>) | undefined;
  /**
   * How many batches of log lines have been read, and that number when HAProxy was last asked how many lines it dropped.
   * HAProxy is asked again only if the two differ.
   */
  private readonly batches = { read: 0, checked: 0 };
  /** Counts the dropped log lines: `ofWorker` as the worker `pid` last reported them, and `total` across all workers. */
  private dropped = { pid: '', ofWorker: 0, total: 0 };

  constructor(haproxy: Haproxy, log: AccessLog, sharedPort: number) {
    this.haproxy = haproxy;
    this.log = log;
    this.sharedPort = sharedPort;
  }

  /** Gives each frontend of the plan a tag for its log lines, and calls `load` to make HAProxy run the tagged plan. */
  async load(plan: BalancerPlan, load: (tagged: BalancerPlan) => Promise<void>): Promise<void> {
    const next: Configuration = { listeners: new Map(), routes: new Map(), httpsPort: plan.https?.port ?? 0 };
    const backends = new Map(plan.backends.map((one) => [one.name, one]));
    const tags = new Map<number, string>();
    const addListener = (
      scheme: string,
      port: number,
      routePort: number,
      rules: readonly RoutingRule[],
    ): void => {
      const [listener, hash] = [new ListenerRoutes(), createHash('sha256')];
      for (const { host, path, backend, redirects } of rules) {
        const { service, owner, policy, maintenance = false } = backends.get(backend)!;
        const key = `${owner} ${routePort} ${host} ${path}`;
        const cell = (next.routes.get(key) ?? this.loaded[0]?.routes.get(key))?.cell ?? {};
        const route = {
          service,
          owner,
          port: routePort,
          host,
          path,
          closed: policy?.closed ?? '',
          maintenance,
          cell,
        };
        next.routes.set(key, route);
        listener.add(backend, route);
        if (redirects) listener.add(REDIRECT, route);
        hash.update(`${key} ${backend} ${maintenance} ${redirects}\n`);
      }
      const tag = `${scheme}:${port}:${hash.digest('hex').slice(0, 16)}`;
      tags.set(port, tag);
      next.listeners.set(tag, listener);
    };
    for (const { mode, port, rules } of plan.frontends) addListener(mode, port, port, rules);
    if (plan.https !== undefined) addListener('https', plan.https.port, this.sharedPort, plan.https.rules);
    this.loading = next;
    this.closePipe ??= await readLogPipe(this.haproxy.directory, (text) => this.take(text));
    await this.countDropped();
    await load({ ...plan, logTags: tags });
    // Keep as many earlier configurations as there may be old workers. The lines of a still older worker count as dropped.
    this.loaded = [next, ...this.loaded.slice(0, MOST_OLD_WORKERS)];
  }

  /**
   * Answers a master's question for the counts or a page of the log. Never rejects: a failure becomes the answer's
   * `fault`.
   */
  async answer(
    { id, master, owner, log }: api.BalancerQuestion,
    outcomes: BalancerPlan['outcomes'],
  ): Promise<api.BalancerAnswer> {
    try {
      const answer =
        log === undefined
          ? { traffic: await this.report(owner, outcomes) }
          : { page: await this.log.read(owner, log) };
      return { id, master, fault: '', ...answer };
    } catch (error) {
      return { id, master, fault: (error as Error).message };
    }
  }

  async close(): Promise<void> {
    await this.closePipe?.();
    await this.log.flush();
  }

  /** Counts and stores a batch of lines, on the hot path. Lines of no route, such as readiness checks, are left out. */
  private take(text: string): void {
    const nowMs = performance.now();
    const byOwner = new Map<string, string[]>();
    let tag = '';
    let listener: ListenerRoutes | undefined;
    for (const line of text.split('\n')) {
      const tagEnd = line.indexOf('\t');
      if (tagEnd < 0) continue;
      if (line.slice(0, tagEnd) !== tag) listener = this.findListener((tag = line.slice(0, tagEnd)));
      if (listener === undefined) this.dropped.total++;
      const backendEnd = line.indexOf('\t', tagEnd + 1);
      const route = listener?.find(line.slice(tagEnd + 1, backendEnd), line);
      if (route === undefined) continue;
      const statusAt = line.indexOf('\t', backendEnd + 1) + 1;
      const durationAt = line.indexOf('\t', statusAt) + 1;
      (route.cell.counts ??= new RouteCounts()).count(
        numberAt(line, statusAt),
        numberAt(line, durationAt),
        route.maintenance,
        nowMs,
      );
      const kept = withoutPathParameters(line, line.indexOf('\t', durationAt));
      appendAt(byOwner, route.owner, kept);
    }
    for (const [owner, lines] of byOwner) this.log.append(owner, lines);
    this.batches.read++;
  }

  private findListener(tag: string): ListenerRoutes | undefined {
    return (
      this.loading?.listeners.get(tag) ??
      this.loaded.find(({ listeners }) => listeners.has(tag))?.listeners.get(tag)
    );
  }

  private async report(owner: string, outcomes: BalancerPlan['outcomes']): Promise<api.TrafficReport> {
    await this.countDropped();
    const [current] = this.loaded;
    if (current === undefined) throw new Error('it is starting');
    const served = this.haproxy.running ? [...current.routes.values()] : [];
    const routes = served.filter((one) => owner === '' || one.owner === owner);
    return {
      routes: routes.slice(0, MOST_REPORTED).map(({ cell, ...route }) => ({
        ...route,
        shared: route.port === this.sharedPort,
        https_port: route.port === this.sharedPort ? current.httpsPort : 0,
        ...(cell.counts?.report(performance.now()) ?? UNUSED),
      })),
      faults: outcomes
        .flatMap(({ service, portName, fault }) =>
          fault === null ? [] : { service, port_name: portName, text: fault },
        )
        .slice(0, MOST_REPORTED),
      truncated: routes.length > MOST_REPORTED,
      dropped_lines: this.dropped.total + this.log.droppedLines,
    };
  }

  private async countDropped(): Promise<void> {
    const { read, checked } = this.batches;
    if (read === checked) return;
    const info = await this.haproxy.command('show info').catch(() => '');
    const [, pid, lines] = /^Pid: (\d+)$.*^DroppedLogs: (\d+)$/ms.exec(info) ?? [];
    if (pid === undefined) return;
    this.batches.checked = read;
    const known = pid === this.dropped.pid ? this.dropped.ofWorker : 0;
    this.dropped = { pid, ofWorker: Number(lines), total: this.dropped.total + Number(lines) - known };
  }
}

/** Parses the digits from `start` on. HAProxy's -1 for "none" gives 0. */
function numberAt(line: string, start: number): number {
  let value = 0;
  for (let at = start; ; at++) {
    const digit = line.charCodeAt(at) - 48;
    if (!(digit >= 0 && digit <= 9)) return value;
    value = value * 10 + digit;
  }
}
