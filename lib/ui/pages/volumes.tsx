import { Ago, Meter, None, State } from '../components/basics.js';
import { Filter, matches, useFilter } from '../components/controls.js';
import { Card, Empty, Loaded, Page } from '../components/page.js';
import { NoMatch } from '../components/paged-table.js';
import { RoleLink } from '../components/role-link.js';
import { Table, type Column } from '../components/table.js';
import { megabytes } from '../data/format.js';
import type { api } from '../data/http.js';
import { useQuery } from '../data/query.js';
import { links } from '../shell/links.js';
import { describeCopy } from '../../base/text/index.js';

function stateOf({ move, released, in_use: inUse }: api.VolumeStatus): string {
  if (move !== '') return move === 'source' || move === 'target' ? `move-${move}` : move;
  return released ? 'released' : inUse ? 'in-use' : 'idle';
}

const OTHER_COLUMNS: readonly Column<api.VolumeStatus>[] = [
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
        <a href={links.service(service)}>
          {service} {ordinal}
        </a>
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
    cell: ({ agent_id: id, agent_name: name }) => <a href={links.agent(id)}>{name || id}</a>,
  },
  { title: 'Role', from: 'wide', width: 116, cell: ({ role }) => <RoleLink role={role} /> },
  { title: 'Size', from: 'medium', right: true, width: 96, cell: ({ size_mb: size }) => megabytes(size) },
];

const TONES: Readonly<Record<string, 'good' | 'warn' | 'bad'>> = {
  'in-use': 'good',
  moving: 'warn',
  converting: 'warn',
  unplaced: 'warn',
  unreachable: 'bad',
  lost: 'bad',
};

/** The agents run `du` for it. */
const MEASURE_EVERY_MS = 30_000;

function Users({ users }: Pick<api.NamedVolume, 'users'>) {
  if (users.length === 0) return <None />;
  return (
    <span title={users.map(({ name }) => name).join(', ')}>
      {users.map(({ kind, name, read_only: readOnly }, i) => (
        <span key={`${kind} ${name}`}>
          {i > 0 && ', '}
          <a href={kind === 'job' ? links.job(name) : links.service(name)}>{name}</a>
          {readOnly && <span class="muted"> (reads)</span>}
        </span>
      ))}
    </span>
  );
}

function Use({ volume, used }: { volume: api.NamedVolume; used: number | undefined }) {
  const size = volume.unlimited ? 'no limit' : megabytes(volume.size_mb);
  if (used === undefined) return <span class="muted">{size}</span>;
  if (!volume.unlimited) return <Meter used={used} total={volume.size_mb} format={megabytes} />;
  return (
    <span>
      {megabytes(used)} <span class="muted">({size})</span>
    </span>
  );
}

function LastBackup({ backup }: { backup: api.BackupSubject | undefined }) {
  if (backup === undefined) return <span title="Turn backups on with tepui backups configure">none</span>;
  const { state, message, last_consistent_at_ms: savedMs } = backup;
  if (savedMs === 0) return <span title={message}>{state}</span>;
  return (
    <span class="named">
      <Ago ms={savedMs} />
      {state !== 'ok' && <small title={message}>then {state}</small>}
    </span>
  );
}

function Agents({ volume: { agent_id: id, agent_name: name, copies } }: { volume: api.NamedVolume }) {
  if (id === '') return <None />;
  return (
    <span class="named">
      <a href={links.agent(id)}>{name || id}</a>
      {copies?.copies.map((copy) => {
        const text = describeCopy(copy.agent_name, copy.state, copy.age_ms);
        return (
          <small key={copy.agent_id} title={`Copy on ${text} ${copy.fault}`}>
            + {text}
          </small>
        );
      })}
    </span>
  );
}

function namedColumns(usedMb: ReadonlyMap<string, number | undefined>): Column<api.NamedVolume>[] {
  return [
    {
      title: 'Volume',
      cell: ({ name, copies, waiting: [note = copies?.problem || undefined] }) => (
        <span class="named">
          <span title={name}>{name}</span>
          {note !== undefined && <small title={note}>{note}</small>}
        </span>
      ),
    },
    { title: 'Users', from: 'medium', cell: ({ users }) => <Users users={users} /> },
    { title: 'State', width: 132, cell: ({ state }) => <State of={state} tone={TONES[state] ?? 'quiet'} /> },
    {
      title: 'Agent',
      from: 'medium',
      width: 140,
      cell: (volume) => <Agents volume={volume} />,
    },
    { title: 'Role', from: 'wide', width: 116, cell: ({ role }) => <RoleLink role={role} /> },
    {
      title: 'Use and size',
      from: 'medium',
      width: 200,
      cell: (one) => <Use volume={one} used={usedMb.get(one.name)} />,
    },
    { title: 'Backup', from: 'medium', width: 132, cell: ({ backup }) => <LastBackup backup={backup} /> },
  ];
}

export function VolumesPage() {
  const query = useQuery('Volumes/ListNamedVolumes', {});
  const measured = useQuery('Volumes/ListNamedVolumes', { measure: true }, { everyMs: MEASURE_EVERY_MS });
  const onAgents = useQuery('Volumes/ListVolumes', {});
  const filter = useFilter();
  const usedMb = new Map(measured.data?.volumes.map((one) => [one.name, one.used_mb]));
  const others = (onAgents.data?.volumes ?? []).filter(
    ({ name, move }) => name === undefined && move !== 'copy',
  );
  const empty = (
    <Empty title="No volumes yet" hint="Give a service `volumes`, or run `tepui volumes create NAME`." />
  );
  return (
    <Page title="Volumes">
      <Card flush>
        <div class="toolbar">
          <Filter label="Filter volumes" />
        </div>
        <Loaded query={query}>
          {({ volumes }) =>
            (volumes.length > 0 || others.length === 0) && (
              <Table
                label="Volumes"
                columns={namedColumns(usedMb)}
                rows={volumes.filter((one) =>
                  matches(
                    filter,
                    one.name,
                    one.id,
                    one.agent_name,
                    one.role,
                    ...one.users.map(({ name }) => name),
                  ),
                )}
                keyOf={({ name }) => name}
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
