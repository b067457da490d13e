import { useRef } from 'preact/hooks';
import { Action, NumberField } from '../../components/action.js';
import { AgentLink } from '../../components/agent-link.js';
import { Ago, Copyable, Facts, Named, None, State } from '../../components/basics.js';
import { LogsLink } from '../../components/link.js';
import { Card, Empty, Loaded, Page, Tabs } from '../../components/page.js';
import { Spec } from '../../components/spec.js';
import { Table, type TableColumn } from '../../components/table.js';
import { Timeline } from '../../components/timeline.js';
import { call } from '../../data/connection.js';
import { message } from '../../data/format.js';
import type { api } from '../../data/http.js';
import { useAllowed } from '../../data/identity.js';
import { serviceState, useRoutes } from '../../data/projects.js';
import { useQuery } from '../../data/query.js';
import { ORCHESTRATOR, links, projectCrumbs } from '../../shell/links.js';
import { History } from '../history/history.js';
import { MaintenanceAction, RoutesCard } from '../projects/routes.js';
import { FailedChecks } from '../tasks/failed-checks.js';
import { Terminal } from '../tasks/terminal.js';
import { ServiceLogs } from './logs.js';
import { RollBack } from './roll-back.js';
import { Rollout, ServiceNotices } from './rollout.js';
import { ServiceSummary } from './summary.js';
import { Versions } from './versions.js';

const MAX_INSTANCES = 100_000;

function stateOf({ state, ready, healthy }: api.InstanceStatus): string {
  return state !== 'running' ? state : healthy === false ? 'unhealthy' : ready ? 'ready' : 'not-ready';
}

/** The tasks of the instance whose checks are most likely to explain the service's trouble. */
function failingTasks({ instances, last_failure: failure }: api.ServiceStatus): readonly string[] {
  const inState = (state: string) => instances.find((one) => stateOf(one) === state)?.task_ids;
  return inState('unhealthy') ?? inState('not-ready') ?? (failure ? [failure.task_id] : []);
}

function taskOf({ id, task_ids: ids }: api.InstanceStatus, ...rest: string[]): string {
  return links.task(ORCHESTRATOR, ids[0] ?? id, ...rest);
}

/** A spec does not say which ports speak HTTP, so every TCP port is a link. A browser is outside the cluster network. */
function Ports({ instance: { ports, ip, host, cluster_network } }: { instance: api.InstanceStatus }) {
  if (ports.length === 0) return <None />;
  const address = ip.includes(':') ? `[${ip}]` : ip || host;
  return (
    <span class="ports">
      {ports.map(({ name, port, protocol }) =>
        protocol === 'udp' || port === 0 || cluster_network === true ? (
          <span>{`${name} ${port}`}</span>
        ) : (
          <a
            class="link"
            href={`${name === 'https' ? 'https' : 'http'}://${address}:${port}/`}
            target="_blank"
            rel="noreferrer"
          >
            {`${name} ${port}`}
          </a>
        ),
      )}
    </span>
  );
}

const COLUMNS: readonly TableColumn<api.InstanceStatus>[] = [
  { title: 'Instance', cell: (instance) => <Named to={taskOf(instance)} name={instance.id} /> },
  { title: 'State', width: 124, cell: (instance) => <State of={stateOf(instance)} /> },
  {
    title: 'Host',
    from: 'medium',
    width: 120,
    cell: (instance) => (
      <span class="named">
        <AgentLink id={instance.agent_id} name={instance.host} />
        <small>{instance.address}</small>
      </span>
    ),
  },
  {
    title: 'Ports',
    from: 'medium',
    width: 140,
    cell: (instance) => <Ports instance={instance} />,
  },
  { title: 'Restarts', from: 'wide', right: true, width: 84, cell: ({ restarts }) => restarts },
  { title: 'Version', from: 'wide', right: true, width: 84, cell: ({ version }) => version },
  {
    title: 'Launched',
    from: 'wide',
    right: true,
    width: 116,
    cell: (instance) => <Ago ms={instance.launched_ms} />,
  },
  {
    title: 'Output',
    right: true,
    width: 80,
    cell: (instance) => <LogsLink to={taskOf(instance, 'logs')} />,
  },
];

function Network({ of: { names, virtual_address: address, subsets } }: { of: api.ServiceNetwork }) {
  return (
    <Card title="Cluster network">
      <Facts
        of={[
          ['Name', <Copyable text={names[0]!} />],
          ['Aliases', names.slice(1).join(', ')],
          ['Virtual address', <Copyable text={address} />],
          ['Subsets', subsets.map((one) => `${one.name} at ${one.virtual_address}`).join(', ')],
        ]}
      />
    </Card>
  );
}

/** Stands for all of the service's tasks in questions of access. It stays while there is none, so that open tabs do. */
function useSampleTask(service: api.ServiceStatus | undefined): api.GetTaskRequest | undefined {
  const last = useRef<string>(undefined);
  last.current = service?.instances[0]?.task_ids[0] ?? last.current;
  return last.current === undefined ? undefined : { framework_id: ORCHESTRATOR, task_id: last.current };
}

export function ServicePage({ name, tab }: { name: string; tab: string }) {
  const query = useQuery('Orchestrator/GetService', { name }, { everyMs: 2000 });
  const service = query.data?.service;
  const mayWrite = useAllowed('service.write', service && { name, roles: [service.role] });
  const tasks = (service?.instances ?? [])
    .filter(({ state }) => state === 'running' || state === 'draining')
    .toSorted((a, b) => Number(b.ready) - Number(a.ready))
    .flatMap(({ task_ids: ids }) => ids.map((id) => ({ framework_id: ORCHESTRATOR, task_id: id })));
  const listed = useRoutes(name);
  const sample = useSampleTask(service);
  const mayRead = useAllowed('sandbox.read', sample);
  const mayExec = useAllowed('task.exec', sample);
  return (
    <Page
      title={name}
      trail={[['Services', '#/services'], ...projectCrumbs(name)]}
      state={service && <State of={serviceState(service)} />}
      actions={service && mayWrite && <Actions service={service} routes={listed.routes} />}
    >
      <Loaded query={query}>
        {() => (
          <Tabs base={links.service(name)} current={tab}>
            {{
              Overview: () => (
                <>
                  <ServiceNotices service={service!} />
                  {failingTasks(service!).map((id) => (
                    <FailedChecks key={id} task={{ framework_id: ORCHESTRATOR, task_id: id }} />
                  ))}
                  <RoutesCard {...listed} />
                  <ServiceSummary service={service!} />
                  <Rollout service={service!} />
                  {service!.network && <Network of={service!.network} />}
                  <Card flush title="Instances">
                    <Table
                      label="Instances"
                      columns={COLUMNS}
                      rows={service!.instances}
                      keyOf={({ id }) => id}
                      empty={<Empty title="No instances" />}
                    />
                  </Card>
                </>
              ),
              Logs: mayRead && (() => <ServiceLogs service={service!} />),
              History: () => <History of={{ kind: 'service', name }} />,
              Terminal: mayExec && (() => <Terminal tasks={tasks} />),
              Versions: () => <Versions name={name} mayWrite={mayWrite} />,
              Timeline: () => <Timeline of={{ kind: 'service', name }} />,
              Spec: () => <Spec kind="service" name={name} json={service!.spec_json} />,
            }}
          </Tabs>
        )}
      </Loaded>
    </Page>
  );
}

function Actions({ service, routes }: { service: api.ServiceStatus; routes: readonly api.RouteStatus[] }) {
  const { name, desired, version, deployment, state, stop, spec_json: json } = service;
  if (state === 'deleting') return null;
  const { instances, stateful, autoscale } = JSON.parse(json) as {
    instances?: unknown;
    stateful?: boolean;
    autoscale?: { min: number };
  };
  const perAgent = instances === 'per-agent';
  const remove = async (): Promise<void> => {
    await call('Orchestrator/DeleteService', { name });
    location.hash = '#/services';
  };
  const scale = (form: FormData) =>
    call('Orchestrator/ScaleService', { name, instances: Number(form.get('instances')) });
  return (
    <>
      <a class="button" href={links.edit('service', name)}>
        Edit
      </a>
      {deployment?.state === 'awaiting-promotion' && (
        <Action
          label="Promote"
          question={`Promote version ${version} of ${name}?`}
          done={`Version ${version} is promoted.`}
          run={() => call('Orchestrator/PromoteService', { name })}
        >
          <p>The instances of older versions are replaced.</p>
        </Action>
      )}
      {!perAgent && stop === undefined && (
        <Action label="Scale" question={`Scale ${name}`} done={`${name} is scaling.`} run={scale}>
          <NumberField label="Instances" name="instances" value={desired} max={MAX_INSTANCES} />
        </Action>
      )}
      {stop === undefined && instances !== 0 && <Running name={name} />}
      {stop === undefined && instances === 0 && (
        <Action label="Start" question={`Start ${name}`} done={`${name} is starting.`} run={scale}>
          <NumberField
            label="Instances"
            name="instances"
            value={autoscale?.min || deployment?.instances_before || 1}
            max={MAX_INSTANCES}
          />
        </Action>
      )}
      {stop !== undefined && (
        <Action
          label="Start"
          question={`Start ${name}?`}
          done={`${name} is starting.`}
          run={() => switchService('Orchestrator/StartServices', name)}
        >
          <p>It gets back the instances that it had, with its current spec.</p>
        </Action>
      )}
      <MaintenanceAction service={service} routes={routes} />
      {version > 1 && <RollBack name={name} />}
      <Action
        danger
        label="Remove"
        question={`Remove ${name}?`}
        done={`${name} is being removed.`}
        run={remove}
      >
        <p>
          Its instances are stopped, and its spec and versions are deleted.
          {stateful === true && ' Its volumes stay on their agents.'}
        </p>
      </Action>
    </>
  );
}

/** Resolves with the masters' warnings, such as dependents that keep running. */
async function switchService(
  method: `Orchestrator/${'Start' | 'Stop'}Services`,
  name: string,
): Promise<string> {
  return (await call(method, { names: [name] })).warnings.map(message).join(' ');
}

function Running({ name }: { name: string }) {
  return (
    <>
      <Action
        label="Restart"
        question={`Restart ${name}?`}
        done={`${name} is restarting.`}
        run={() => call('Orchestrator/RestartService', { name })}
      >
        <p>Every instance is replaced, by the service's own strategy and with its healthy minimum.</p>
      </Action>
      <Action
        danger
        label="Stop"
        question={`Stop ${name}?`}
        done={`${name} is stopping.`}
        run={() => switchService('Orchestrator/StopServices', name)}
      >
        <p>Its instances are stopped until you start it. Its spec and volumes stay.</p>
      </Action>
    </>
  );
}
