// Searches the load balancers' access logs. The load balancers serve pages by offset, and the master filters the lines.
import { lineTimeMs } from '../../../workloads/display/index.js';
import { trafficOwner } from '../../discovery/index.js';
import {
  keyAfter,
  keyBefore,
  mergeMatches,
  requestKey,
  type LogMatch,
  type Matches,
} from '../../../workloads/history/index.js';
import { eachInSlices, filterInSlices, inSlice } from '../../../base/offload/index.js';
import { ServiceRecords, accessLogTargets } from '../../orchestrator/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { TrafficSurvey } from '../routes/traffic-survey.js';
import type { ObservedMaster } from '../source.js';
import type { Search } from './request.js';
import { showsText } from './shown-text.js';
import { rangeSpan } from './store-lines.js';

const MOST_SERVICES = 30;
/**
 * The bytes that one page of results reads from each load balancer. The searched services split `shared`, but each gets
 * `least`, which must hold the requests of one millisecond.
 */
const READ_BYTES = { shared: 1 << 20, least: 128 << 10 };

type Read = (request: Partial<api.ReadAccessLogRequest>) => Promise<readonly api.AccessLogPage[]>;

export async function balancerLines(
  source: ObservedMaster,
  survey: TrafficSurvey,
  search: Search,
): Promise<Matches[]> {
  const { name, isWorkload } = search.selector;
  const group = name === '' ? '' : name.replace(/\/?$/, '/');
  await source.directory.refresh();
  const services = await filterInSlices([...source.directory.services.values()], (one) => {
    if (one.ports.length === 0 || (one.name !== name && (isWorkload || !one.name.startsWith(group))))
      return false;
    const records = new ServiceRecords(source.orchestrator.world(), one.name);
    const desired = records.desired();
    // The service catalogue may still have an earlier service of that name.
    if (desired?.createdMs !== one.created_ms || desired.spec.role !== one.role) return false;
    return search.mayRead(JSON.stringify(accessLogTargets(source.replica.stateMachine, records)));
  });
  if (services.length > MOST_SERVICES)
    search.gaps.push({
      cause: 'limit',
      message: `the load balancers were asked about only ${MOST_SERVICES} services; name a smaller group`,
    });
  if (services.length === 0 && source.history.stores('logs').length === 0)
    search.gaps.push({
      cause: 'retention',
      message:
        'no service that you may read has this name and a route, and only the package history keeps the requests of deleted ones',
    });
  const maxBytes = Math.max(READ_BYTES.least, READ_BYTES.shared / services.length);
  return Promise.all(
    services.slice(0, MOST_SERVICES).map((service) => {
      const read: Read = async (request) => {
        const { pages, gaps } = await survey.log(trafficOwner(service), {
          service: service.name,
          offsets: {},
          since_ms: 0,
          ...request,
        });
        search.gaps.push(...gaps.map((message) => ({ cause: 'agent', message })));
        if (pages.length + gaps.length === 0)
          search.gaps.push({
            cause: 'agent',
            message:
              "no load balancer is connected, so requests that are only in the load balancers' own logs are missing",
          });
        if ((pages.length === 0 || gaps.length > 0) && source.history.stores('logs').length === 0)
          search.gaps.push({
            cause: 'unanswered',
            message: `${pages.length === 0 ? 'no' : 'not every'} load balancer answered, so the result is incomplete`,
          });
        const hosts = [search.host, ...search.agents.map(({ hostname }) => hostname)];
        return pages.filter(({ balancer }) => search.host === '' || hosts.includes(balancer!.host));
      };
      return serviceLines(service.name, read, search, maxBytes);
    }),
  );
}

async function serviceLines(name: string, read: Read, search: Search, maxBytes: number): Promise<Matches> {
  const { range, signal } = search;
  const [fromMs, toMs] = rangeSpan(range);
  const [starts, oldest] = await Promise.all([
    read({ since_ms: range.backward ? toMs : fromMs }),
    search.isFirstPage ? read({}) : [],
  ]);
  for (const { offset, lines, balancer } of oldest) {
    const firstMs = lineTimeMs(lines.slice(0, lines.indexOf('\n')));
    if (offset > 0 && firstMs > search.selector.sinceMs)
      search.gaps.push({
        cause: 'rotation',
        message: `the load balancer on ${balancer!.host} has deleted the requests to ${name} before ${new Date(firstMs).toISOString()}`,
      });
  }
  const logs = starts.map(({ balancer, offset, end }) => {
    const [from, to] = range.backward
      ? [Math.max(0, offset - Math.floor(maxBytes)), offset]
      : [offset, Math.min(end, offset + maxBytes)];
    return {
      ...balancer!,
      from,
      to,
      at: from,
      hasMore: range.backward ? from > 0 : to < end,
      firstMs: 0,
      lastMs: 0,
      lines: [] as LogMatch[],
    };
  });
  while (!signal.aborted && logs.some(({ at, to }) => at < to)) {
    const pages = await read({ offsets: Object.fromEntries(logs.map(({ id, at }) => [id, at])), tail: 0 });
    for (const log of logs.filter(({ at, to }) => at < to)) {
      const page = pages.find(({ balancer }) => balancer!.id === log.id);
      log.at = page?.lines && page.offset >= log.at ? page.offset : log.to;
      await eachInSlices(page?.lines.split('\n').slice(0, -1) ?? [], (text) => {
        if (log.at >= log.to) return;
        const [timeMs, offset] = [lineTimeMs(text), log.at];
        log.at += text.length + 1;
        // Skip a line without a time, and the first line of a backward page, which starts in the middle of a line.
        if (!(timeMs > 0) || (range.backward && offset === log.from && offset > 0)) return;
        [log.firstMs, log.lastMs] = [log.firstMs || timeMs, timeMs];
        if (showsText('access', text, range.text))
          log.lines.push({
            key: requestKey(timeMs, text, offset),
            timeMs,
            text: `${text}\n`,
            name,
            source: '',
            stream: '',
            host: log.host,
          });
      });
    }
  }
  if (signal.aborted)
    search.gaps.push({
      cause: 'agent',
      message: `the load balancers did not answer in time, so requests to ${name} may be missing`,
    });
  const parts = logs.map(({ lines, hasMore, firstMs, lastMs }): Matches => {
    if (!hasMore || lastMs === 0 || (range.backward ? firstMs < fromMs : lastMs >= toMs)) return { lines };
    return {
      lines,
      reached: range.backward
        ? keyBefore(Math.min(firstMs + 1, toMs - 1))
        : keyAfter(Math.max(lastMs - 1, fromMs)),
    };
  });
  return inSlice(() => mergeMatches(parts, range, maxBytes));
}
