import type { Access } from '../../auth/index.js';
import { TepuiError } from '../../base/index.js';
import type { Handlers } from '../../net/index.js';
import type { SeriesMethods, api } from '../../wire/index.js';
import { agentName } from '../names.js';
import type { ObservedMaster } from '../source.js';
import { parseRequest, type SeriesRequest } from './request.js';
import { subjectNamer } from './subjects.js';

const MOST_WAITING = 32;

/** The queries of one principal run one after the other, so that nobody can occupy the stores. */
export function seriesHandlers(source: ObservedMaster): Handlers<SeriesMethods> {
  const queues = new Map<string, { length: number; last: Promise<unknown> }>();
  return {
    querySeries: async (given, { access, isGone }) => {
      const request = parseRequest(given, source.clock.wallMs());
      const { name } = access.principal;
      const queue = queues.get(name) ?? { length: 0, last: Promise.resolve() };
      if (queue.length >= MOST_WAITING)
        throw new TepuiError(
          'OVERLOADED',
          `${MOST_WAITING} of your queries for series are waiting; try again later`,
        );
      queues.set(name, queue);
      queue.length++;
      const reply = queue.last.then(() => {
        if (isGone?.()) throw new TepuiError('OVERLOADED', 'the query waited too long for your earlier ones');
        return answer(source, request, access);
      });
      queue.last = reply.catch(() => {});
      return reply.finally(() => {
        if (--queue.length === 0) queues.delete(name);
      });
    },
  };
}

async function answer(
  { history, replica: { machine }, orchestrator, clock }: ObservedMaster,
  given: SeriesRequest,
  access: Access,
): Promise<api.QuerySeriesReply> {
  const stores = history.stores('metrics');
  if (stores.length === 0) {
    const enabled = history.services.size > 0 || history.problem !== undefined;
    const gaps = enabled ? ['no metrics store is known yet; see `tepui doctor`'] : [];
    return { enabled, since_ms: given.sinceMs, until_ms: given.untilMs, step_ms: 0, series: [], gaps };
  }
  const name = given.kind === 'host' ? agentName(machine, given.name) : given.name;
  const request = { ...given, name, host: agentName(machine, given.host) };
  const nameSubject = await subjectNamer(request, access, () => orchestrator.world());
  const { SeriesReader } = await import('./reader.js');
  return new SeriesReader(request, stores, nameSubject, clock).read();
}
