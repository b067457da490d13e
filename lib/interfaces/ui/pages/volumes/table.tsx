import type { ComponentChildren } from 'preact';
import { describeCopy } from '../../../../workloads/display/index.js';
import { AgentLink } from '../../components/agent-link.js';
import { Ago, Meter, Named, None, State } from '../../components/basics.js';
import { Link } from '../../components/link.js';
import { Table, type TableColumn } from '../../components/table.js';
import { megabytes } from '../../data/format.js';
import type { api } from '../../data/http.js';
import { useQuery, type QueryState } from '../../data/query.js';
import { links } from '../../shell/links.js';
import { LastDrill, backupState } from './proof.js';

const TONES: Readonly<Record<string, 'good' | 'warn' | 'bad'>> = {
  'in-use': 'good',
  restoring: 'warn',
  moving: 'warn',
  converting: 'warn',
  unplaced: 'warn',
  unreachable: 'bad',
  lost: 'bad',
};

/** The agents run `du` for it. */
const MEASURE_EVERY_MS = 30_000;

/** All volumes or the one with this name, with their use once it is measured. */
export function useVolumes(name = ''): QueryState<api.NamedVolume[]> {
  const { data, error } = useQuery('Volumes/ListNamedVolumes', { name });
  const measured = useQuery(
    'Volumes/ListNamedVolumes',
    { name, measure: true },
    { live: false, everyMs: MEASURE_EVERY_MS },
  );
  const usedMb = new Map(measured.data?.volumes.map((one) => [one.name, one.used_mb]));
  const withUse = (one: api.NamedVolume): api.NamedVolume => {
    const used = usedMb.get(one.name);
    return used === undefined ? one : { ...one, used_mb: used };
  };
  return { data: data && data.volumes.map(withUse), error };
}

export function VolumeState({ of }: { of: string }) {
  return <State of={of} tone={TONES[of] ?? 'quiet'} />;
}

export function VolumeUsers({ users }: Pick<api.NamedVolume, 'users'>) {
  if (users.length === 0) return <None />;
  return (
    <span title={users.map(({ name }) => name).join(', ')}>
      {users.map(({ kind, name, read_only: readOnly }, i) => (
        <span key={`${kind} ${name}`}>
          {i > 0 && ', '}
          <Link to={kind === 'job' ? links.job(name) : links.service(name)}>{name}</Link>
          {readOnly && <span class="muted"> (reads)</span>}
        </span>
      ))}
    </span>
  );
}

export function VolumeUse({ volume }: { volume: api.NamedVolume }) {
  const used = volume.used_mb;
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
  const state = backupState(backup);
  if (backup.last_consistent_at_ms === 0) return <span title={backup.message}>{state}</span>;
  return (
    <span class="named">
      <Ago ms={backup.last_consistent_at_ms} />
      {state !== 'ok' && <small title={backup.message}>now {state}</small>}
    </span>
  );
}

export function describeCopies({ copies }: api.NamedVolume): string {
  return (copies?.copies ?? []).map((one) => describeCopy(one.agent_name, one.state, one.age_ms)).join(', ');
}

function Agents({ volume }: { volume: api.NamedVolume }) {
  if (volume.agent_id === '') return <None />;
  const copies = describeCopies(volume);
  return (
    <span class="named">
      <AgentLink id={volume.agent_id} name={volume.agent_name} />
      <small title={copies}>{copies === '' ? 'no copy' : `+ ${copies}`}</small>
    </span>
  );
}

const COLUMNS: readonly TableColumn<api.NamedVolume>[] = [
  {
    title: 'Volume',
    cell: ({
      name,
      users,
      copies,
      waiting: [note = copies?.problem || users.map((one) => one.name).join(', ')],
    }) => <Named to={links.volume(name)} name={name} detail={note} />,
  },
  { title: 'State', from: 'medium', width: 128, cell: ({ state }) => <VolumeState of={state} /> },
  { title: 'Agent and copies', from: 'medium', width: 156, cell: (volume) => <Agents volume={volume} /> },
  { title: 'Use and size', from: 'medium', width: 180, cell: (volume) => <VolumeUse volume={volume} /> },
  { title: 'Backup', width: 116, cell: ({ backup }) => <LastBackup backup={backup} /> },
  { title: 'Proved', from: 'wide', width: 148, cell: ({ backup }) => <LastDrill drill={backup?.drill} /> },
];

export function VolumeTable({
  volumes,
  empty,
}: {
  volumes: readonly api.NamedVolume[];
  empty: ComponentChildren;
}) {
  return <Table label="Volumes" columns={COLUMNS} rows={volumes} keyOf={({ name }) => name} empty={empty} />;
}
