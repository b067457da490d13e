import { AgentLink } from '../../components/agent-link.js';
import { None, State } from '../../components/basics.js';
import { Filter, matches, useFilter } from '../../components/controls.js';
import { Link } from '../../components/link.js';
import { Card, Empty, Loaded, Page } from '../../components/page.js';
import { NoMatch } from '../../components/paged-table.js';
import { RoleLink } from '../../components/role-link.js';
import { Table, type TableColumn } from '../../components/table.js';
import { megabytes } from '../../data/format.js';
import type { api } from '../../data/http.js';
import { useQuery } from '../../data/query.js';
import { TRASH, links } from '../../shell/links.js';
import { VolumeTable, useVolumes } from './table.js';

function stateOf({ move, released, in_use: inUse }: api.VolumeStatus): string {
  if (move !== '') return move === 'source' || move === 'target' ? `move-${move}` : move;
  return released ? 'released' : inUse ? 'in-use' : 'idle';
}

const OTHER_COLUMNS: readonly TableColumn<api.VolumeStatus>[] = [
  {
    title: 'Volume',
    cell: ({ path, id }) => (
      <span class="named">
        <span>{path}</span>
        <small title={id}>{id}</small>
      </span>
    ),
  },
  {
    title: 'Instance',
    from: 'medium',
    cell: ({ service, ordinal }) =>
      service === '' ? (
        <None />
      ) : (
        <Link to={links.service(service)}>
          {service} {ordinal}
        </Link>
      ),
  },
  {
    title: 'State',
    width: 132,
    cell: (volume) => (
      <State of={stateOf(volume)} tone={volume.move !== '' ? 'warn' : volume.in_use ? 'good' : 'quiet'} />
    ),
  },
  {
    title: 'Agent',
    from: 'medium',
    width: 140,
    cell: ({ agent_id: id, agent_name: name }) => <AgentLink id={id} name={name} />,
  },
  { title: 'Role', from: 'wide', width: 116, cell: ({ role }) => <RoleLink role={role} /> },
  { title: 'Size', from: 'medium', right: true, width: 96, cell: ({ size_mb: size }) => megabytes(size) },
];

export function VolumesPage() {
  const query = useVolumes();
  const onAgents = useQuery('Volumes/ListVolumes', {});
  const filter = useFilter();
  const others = (onAgents.data?.volumes ?? []).filter(
    ({ name, move }) => name === undefined && move !== 'copy',
  );
  const empty = (
    <Empty title="No volumes yet" hint="Give a service `volumes`, or run `tepui volumes create NAME`." />
  );
  return (
    <Page
      title="Volumes"
      actions={
        <a class="button" href={links.volume(TRASH)}>
          Trash
        </a>
      }
    >
      <Card flush>
        <div class="toolbar">
          <Filter label="Filter volumes" />
        </div>
        <Loaded query={query}>
          {(volumes) =>
            (volumes.length > 0 || others.length === 0) && (
              <VolumeTable
                volumes={volumes.filter((one) =>
                  matches(
                    filter,
                    one.name,
                    one.id,
                    one.agent_name,
                    one.role,
                    ...one.users.map(({ name }) => name),
                  ),
                )}
                empty={volumes.length === 0 ? empty : <NoMatch />}
              />
            )
          }
        </Loaded>
      </Card>
      {others.length > 0 && (
        <Card flush title="Volumes of frameworks, and copies of moves">
          <Table
            label="Other volumes"
            columns={OTHER_COLUMNS}
            rows={others.filter((one) =>
              matches(filter, one.id, one.path, one.service, one.agent_name, one.role),
            )}
            keyOf={({ agent_id: agent, role, id }) => `${agent} ${role} ${id}`}
            empty={<NoMatch />}
          />
        </Card>
      )}
    </Page>
  );
}
