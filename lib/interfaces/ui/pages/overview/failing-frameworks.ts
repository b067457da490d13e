// Names the scheduler or framework behind an incident of tasks that belong to no service or job.
import { call } from '../../data/connection.js';
import type { api } from '../../data/http.js';
import { can } from '../../data/identity.js';
import { links } from '../../shell/links.js';
import { href, withQuery } from '../../shell/router.js';

export interface FailingFramework {
  readonly title: string;
  /** Leads to the list of its tasks, or of the failed ones. */
  readonly link: string;
}

interface TaskIncident {
  readonly cause: string;
  readonly events: readonly api.TimelineEvent[];
}

function frameworkIdOf({ events: [first] }: TaskIncident): string {
  return first!.kind === 'task' && !first!.owner ? first!.framework_id : '';
}

/** Returns an entry for each incident. It is undefined if the incident's events name its subject well enough. */
export async function findFailingFrameworks(
  incidents: readonly TaskIncident[],
  signal: AbortSignal,
): Promise<(FailingFramework | undefined)[]> {
  const mayRead = can('framework.read');
  if (incidents.every((one) => frameworkIdOf(one) === '')) return [];
  const schedulers = mayRead ? (await call('Schedulers/ListSchedulers', {}, signal)).items : [];
  const found: (FailingFramework | undefined)[] = [];
  for (const incident of incidents) {
    const id = frameworkIdOf(incident);
    // A task whose host is unreachable has not failed yet.
    const show = incident.cause === 'lost' ? 'all' : 'failed';
    const attempts = withQuery(links.framework(id), { show });
    const scheduler = schedulers.find((one) => id !== '' && one.framework_id === id);
    if (scheduler !== undefined) {
      // A task that succeeded at a later attempt has failed only in the framework's list.
      const isListed = show === 'failed' && scheduler.id !== '' && scheduler.progress!.failed > 0;
      const link = isListed ? withQuery(links.scheduler(scheduler), { phase: 'failed' }) : attempts;
      found.push({ title: `Scheduler ${scheduler.name}`, link });
    } else if (id === '' || new Set(incident.events.map(({ name }) => name)).size === 1) {
      found.push(undefined);
    } else if (mayRead) {
      const { items } = await call('Views/QueryFrameworks', { framework_id: id }, signal);
      found.push({ title: `Framework ${items[0]?.name || id}`, link: attempts });
    } else {
      found.push({ title: `Framework ${id}`, link: withQuery(href('tasks'), { show }) });
    }
  }
  return found;
}
