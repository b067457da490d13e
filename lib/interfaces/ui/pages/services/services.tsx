import { shownReady } from '../../../../workloads/display/index.js';
import { Ago, Bar, Named, State, toneOf } from '../../components/basics.js';
import { Filter, matches, useFilter } from '../../components/controls.js';
import { Icon } from '../../components/icon.js';
import { Card, Empty, Loaded, Page } from '../../components/page.js';
import { NoMatch } from '../../components/paged-table.js';
import { RoleLink } from '../../components/role-link.js';
import { Table, type TableColumn } from '../../components/table.js';
import { number, words } from '../../data/format.js';
import type { api } from '../../data/http.js';
import { useCan } from '../../data/identity.js';
import { groupByProject, serviceState, type ProjectGroup } from '../../data/projects.js';
import { useQuery } from '../../data/query.js';
import { links } from '../../shell/links.js';
import { NO_PROJECT } from '../projects/projects.js';

function Ready({ service }: { service: api.ServiceStatus }) {
  const [ready, desired] = [shownReady(service), service.desired];
  return (
    <span class="meter">
      <span class="meter-text">
        <span>
          {number(ready)} <span class="muted">of {number(desired)}</span>
        </span>
      </span>
      <Bar share={ready / desired} tone={toneOf(serviceState(service))} />
    </span>
  );
}

/** The one thing to know about a service that is not simply healthy. */
function noteOf({
  deployment,
  problems,
  waiting,
  watched,
  last_failure: failure,
}: api.ServiceStatus): string {
  if (problems.length > 0) return problems[0]!.message;
  if (waiting.length > 0) return waiting[0]!.reason;
  if (deployment !== undefined && deployment.state !== 'complete')
    return deployment.message || words(deployment.state);
  if (deployment?.rollback_of) return `version ${deployment.rollback_of} was rolled back`;
  if (watched) return 'the new version is watched';
  return failure === undefined ? '' : `last failure: ${failure.message}`;
}

export const SERVICE_COLUMNS: readonly TableColumn<api.ServiceStatus>[] = [
  {
    title: 'Service',
    cell: (service) => (
      <Named to={links.service(service.name)} name={service.name} detail={noteOf(service)} />
    ),
  },
  { title: 'State', width: 144, cell: (service) => <State of={serviceState(service)} /> },
  { title: 'Ready', from: 'medium', width: 112, cell: (service) => <Ready service={service} /> },
  { title: 'Restarts', from: 'medium', right: true, width: 88, cell: ({ restarts }) => number(restarts) },
  { title: 'Role', from: 'wide', width: 116, cell: ({ role }) => <RoleLink role={role} /> },
  { title: 'Version', from: 'wide', right: true, width: 80, cell: ({ version }) => version },
  {
    title: 'Changed',
    from: 'medium',
    right: true,
    width: 108,
    cell: (service) => <Ago ms={service.updated_ms} />,
  },
];

type Row = ProjectGroup | api.ServiceStatus;

/** A project's row is the heading of its services. */
const GROUPED_COLUMNS = SERVICE_COLUMNS.map((column, i): TableColumn<Row> => ({
  ...column,
  cell: (row) => {
    if (!('services' in row)) return column.cell(row);
    return (
      i === 0 && (
        <h2 class="group with-icon">
          <Icon name="directory" />
          {row.name === '' ? NO_PROJECT : <a href={links.project(row.name)}>{row.name}</a>}
        </h2>
      )
    );
  },
}));

function groupedRows(services: readonly api.ServiceStatus[]): readonly Row[] {
  const projects = groupByProject(services, []);
  return projects[0]?.name === '' ? services : projects.flatMap((one) => [one, ...one.services]);
}

export function ServicesPage() {
  const query = useQuery('Orchestrator/ListServices', { without_volumes: true }, { everyMs: 2000 });
  const filter = useFilter();
  const empty = (
    <Empty
      title="No services yet"
      hint="Describe one in a YAML file, and Tepui keeps it running."
      command="tepui apply -f web.yaml"
    />
  );
  const create = useCan()('service.write') && (
    <a class="button primary" href={links.create('service')}>
      New service
    </a>
  );
  return (
    <Page title="Services" actions={create}>
      <Card flush>
        <div class="toolbar">
          <Filter label="Filter services" />
        </div>
        <Loaded query={query}>
          {({ services }) => (
            <Table
              label="Services"
              columns={GROUPED_COLUMNS}
              rows={groupedRows(
                services.filter((one) => matches(filter, one.name, serviceState(one), one.role)),
              )}
              keyOf={(row) => ('services' in row ? `${row.name}/` : row.name)}
              empty={services.length === 0 ? empty : <NoMatch />}
            />
          )}
        </Loaded>
      </Card>
    </Page>
  );
}
