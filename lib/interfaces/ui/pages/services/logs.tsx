import { Notice } from '../../components/page.js';
import { plural } from '../../data/format.js';
import type { api } from '../../data/http.js';
import { useCan } from '../../data/identity.js';
import { useQuery } from '../../data/query.js';
import { ORCHESTRATOR, links } from '../../shell/links.js';
import { LogView } from '../tasks/logs.js';

const MOST_TASKS = 16;

/**
 * Returns the ended task whose output explains the service's state. That is the last failure while instances are
 * missing, or else the last task of a service without instances. Null while that is being looked up.
 */
function useLastAttempt(service: api.ServiceStatus): string[] | null {
  const { name, instances, ready, desired, state, last_failure: failure } = service;
  const isFailing = failure !== undefined && (ready < desired || state === 'crash-looping');
  const isSought = useCan()('task.read') && !isFailing && instances.length === 0;
  const page = { search: name, sort: 'launched', descending: true };
  const { data, error } = useQuery(
    'Views/QueryTasks',
    isSought ? { framework_id: ORCHESTRATOR, page } : null,
  );
  if (!isSought) return isFailing ? [failure.task_id] : [];
  if (data === null) return error === null ? null : [];
  const last = data.items.find((task) => task.name === name);
  return last === undefined ? [] : [last.id];
}

export function ServiceLogs({ service }: { service: api.ServiceStatus }) {
  const { name, instances } = service;
  const reachable = instances.filter(({ state }) => state !== 'unreachable');
  const last = useLastAttempt(service);
  const ids = [...new Set([...(last ?? []), ...reachable.flatMap(({ task_ids: all }) => all)])];
  const history = <a href={`${links.service(name)}/history`}>History</a>;
  return (
    <>
      {ids.length > MOST_TASKS && (
        <Notice tone="warn">
          This shows {MOST_TASKS} of {ids.length} tasks. For all, run <code>tepui logs {name}</code>.
        </Notice>
      )}
      {reachable.length < instances.length && (
        <Notice tone="warn">
          This leaves out {plural(instances.length - reachable.length, 'unreachable instance')}. Look under{' '}
          {history}.
        </Notice>
      )}
      <LogView
        tasks={ids.slice(0, MOST_TASKS).map((id) => ({ framework_id: ORCHESTRATOR, task_id: id }))}
        // The id begins with the service's name.
        prefixOf={({ task_id: id }, stderr) => `${id.slice(name.length + 1)} ${stderr ? '!' : '|'} `}
        isLoading={last === null}
        ending={instances.length === 0 && <>No instance is running. Earlier output is under {history}.</>}
      />
    </>
  );
}
