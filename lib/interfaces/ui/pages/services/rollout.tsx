import { AgentLink } from '../../components/agent-link.js';
import { Ago, Facts, Prose, State, type Tone } from '../../components/basics.js';
import { Card, Notice } from '../../components/page.js';
import { RoleLink } from '../../components/role-link.js';
import { message, number, plural, words } from '../../data/format.js';
import type { api } from '../../data/http.js';
import { can } from '../../data/identity.js';
import { serviceState } from '../../data/projects.js';
import { ORCHESTRATOR, links } from '../../shell/links.js';
import { historyAround } from '../history/subject.js';

/** Beyond this, the parts are bars rather than one cell for each instance. */
const MOST_CELLS = 60;
const GRAVE = ['deployment-failed', 'crash-loop', 'unreachable'];

function partsOf({ instances, desired, version }: api.ServiceStatus): [Tone | 'vacant', number, string][] {
  const count = (test: (instance: api.InstanceStatus) => boolean): number => instances.filter(test).length;
  const failing = ({ healthy, state }: api.InstanceStatus): boolean =>
    (healthy === false && state !== 'unknown') || state === 'unreachable' || state === 'restarting';
  const unknown = ({ state }: api.InstanceStatus): boolean => state === 'unknown';
  const leaving = ({ state }: api.InstanceStatus): boolean => state === 'draining' || state === 'stopping';
  const staying = (one: api.InstanceStatus): boolean => !failing(one) && !leaving(one) && !unknown(one);
  const old = count((one) => staying(one) && !one.current);
  return [
    [
      'good',
      count((one) => staying(one) && one.current && one.ready),
      old > 0 ? `ready on version ${version}` : 'ready',
    ],
    ['busy', count((one) => staying(one) && one.current && !one.ready), 'not ready yet'],
    ['quiet', old, 'on an older version'],
    ['bad', count((one) => failing(one) && !leaving(one)), 'failing'],
    ['warn', count(unknown), 'unknown'],
    ['warn', count(leaving), 'stopping'],
    ['vacant', Math.max(0, desired - count((one) => !leaving(one))), 'to be started'],
  ];
}

export function ServiceNotices({ service }: { service: api.ServiceStatus }) {
  const { deployment, problems, waiting, last_failure: failure } = service;
  const state = serviceState(service);
  const isGrave = (kind: string): boolean => GRAVE.includes(kind) && state !== 'recovering';
  return (
    <>
      {deployment !== undefined && deployment.rollback_of > 0 && (
        <Notice tone="warn">
          <strong>Version {deployment.rollback_of} was rolled back.</strong>{' '}
          {message(deployment.rollback_reason)}
        </Notice>
      )}
      {problems
        .filter(({ kind }) => kind !== 'starting' && kind !== 'stopping')
        .map(({ kind, message: text, remedy }) => (
          <Notice tone={isGrave(kind) ? 'bad' : kind === 'pulling' ? 'quiet' : 'warn'}>
            <strong>{message(text)}</strong> <Prose text={remedy} />
          </Notice>
        ))}
      {waiting.map(({ count, reason }) => (
        <Notice tone="warn">
          <strong>{plural(count, 'instance')} waiting.</strong> {message(reason)}
        </Notice>
      ))}
      {failure !== undefined && (
        <Notice
          tone={['healthy', 'stopped'].includes(service.state) || state === 'recovering' ? 'quiet' : 'bad'}
        >
          <strong>
            An instance of version {failure.version} failed <Ago ms={failure.time_ms} /> on{' '}
            <AgentLink id={failure.agent_id} name={failure.agent_name} />.
          </strong>{' '}
          {message(failure.message)}{' '}
          {can('task.read') && can('sandbox.read') && (
            <>
              <a href={links.task(ORCHESTRATOR, failure.task_id, 'logs')}>Show its output</a>
              {' · '}
            </>
          )}
          <a href={historyAround(`${links.service(service.name)}/history`, failure.time_ms)}>
            Show that time
          </a>
        </Notice>
      )}
    </>
  );
}

export function Rollout({ service }: { service: api.ServiceStatus }) {
  const { deployment } = service;
  const parts = partsOf(service).filter(([, count], i) => count > 0 || i === 0);
  const cells = parts.reduce((sum, [, count]) => sum + count, 0) <= MOST_CELLS;
  return (
    <Card
      title={`Rollout of version ${service.version}`}
      aside={
        deployment && (
          <State of={deployment.state} {...(deployment.state === 'running' && { tone: 'busy' })} />
        )
      }
    >
      <div class={cells ? 'strata tall cells' : 'strata tall'} aria-hidden="true">
        {parts.flatMap(([tone, count]) =>
          Array.from({ length: cells ? count : Math.min(1, count) }, () => (
            <span class={tone} style={{ flexGrow: cells ? 1 : count }} />
          )),
        )}
      </div>
      <ul class="legend">
        {parts.map(([tone, count, text]) => (
          <li class={tone}>
            <span class="muted">
              <strong>{number(count)}</strong> {text}
            </span>
          </li>
        ))}
      </ul>
      {deployment?.state !== 'failed' && !!deployment?.message && <p>{message(deployment.message)}</p>}
      {service.watched && <p>The new version is watched, and has yet to prove good.</p>}
      <Facts
        of={[
          ['Strategy', deployment && words(deployment.strategy)],
          ['Started', deployment && <Ago ms={deployment.started_ms} />],
          [
            'Finished',
            deployment !== undefined && deployment.finished_ms > 0 && <Ago ms={deployment.finished_ms} />,
          ],
          ['Restarts', number(service.restarts)],
          ['Next restart', service.backoff_until_ms > Date.now() && <Ago ms={service.backoff_until_ms} />],
          ['Role', <RoleLink role={service.role} />],
          ['Managed by', service.manager],
        ]}
      />
    </Card>
  );
}
