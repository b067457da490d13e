import { useRef } from 'preact/hooks';
import { DAY_MS, formatSize } from '../../../../base/primitives/text/index.js';
import { Action } from '../../components/action.js';
import { Ago, Facts, Prose, State } from '../../components/basics.js';
import { Card, Loaded, Notice } from '../../components/page.js';
import { Table, type TableColumn } from '../../components/table.js';
import { call } from '../../data/connection.js';
import { dateTime, message } from '../../data/format.js';
import type { ApiRequest, api } from '../../data/http.js';
import { useAllowed } from '../../data/identity.js';
import { ONCE, useLoad, useQuery } from '../../data/query.js';
import { DrillProblem, LastDrill, backupState } from './proof.js';

const ENDED = ['done', 'failed', 'cancelled'];

/** For one volume, or for the project `name` with its volumes. */
export function BackupActions({ name, volumes }: { name: string; volumes: readonly api.NamedVolume[] }) {
  const saved = volumes.filter(
    ({ backup }) => backup !== undefined && !['off', 'stopped'].includes(backup.state),
  );
  const target = saved.length > 0 ? { roles: [...new Set(saved.map(({ role }) => role))] } : undefined;
  const mayRun = useAllowed('volume.export', target);
  const mayRestore = useAllowed('volume.import', target);
  if (target === undefined) return null;
  const hasBackup = saved.some(({ backup }) => backup!.last_at_ms > 0 && backup!.state !== 'empty');
  return (
    <>
      {mayRun && (
        <Action
          label="Back up now"
          question={`Back up ${name} now?`}
          done={`A backup of ${name} is starting.`}
          run={() => call('Backups/RunBackups', { name })}
        >
          <p>
            This saves {saved.map((one) => one.name).join(', ')}. Tasks that write there may be paused for a
            moment.
          </p>
        </Action>
      )}
      {mayRun && hasBackup && (
        <Action
          label="Verify now"
          question={`Verify the newest backup of ${name}?`}
          done={`A drill of ${name} is starting.`}
          run={() => call('Backups/VerifyBackups', { name })}
        >
          <p>
            The backup is restored into a scratch directory, and checked with <code>backup.verify</code> if
            the volume has that command. The live data is not touched.
          </p>
        </Action>
      )}
      {mayRestore && hasBackup && (
        <RestoreAction
          label="Restore latest backup"
          choice={{ name, role: target.roles.length === 1 ? target.roles[0]! : '', backup_id: '' }}
        />
      )}
    </>
  );
}

function RestoreAction({ label, choice }: { label: string; choice: api.BackupChoice }) {
  const planned = useRef<ApiRequest<'Restores/RestoreBackups'>>({});
  const plan = async (signal: AbortSignal): Promise<string[]> => {
    const id = crypto.getRandomValues(new BigUint64Array(2)).join('-');
    const { restores, warnings } = await call(
      'Restores/RestoreBackups',
      { id, choice, dry_run: true },
      signal,
    );
    // A backup that is made while the user reads must not take the place of those that were shown.
    const newestMs = Math.max(...restores.flatMap(({ backups }) => backups.map((one) => one.time_ms)));
    planned.current = { id, choice: { ...choice, at_ms: newestMs } };
    const effects = restores.flatMap(({ name, backups, replaces_on: agent }) => [
      ...backups.map((one) => `\`${one.name}\` goes back to ${dateTime(one.time_ms)}`),
      ...(agent === ''
        ? []
        : [`The users of \`${name}\` restart, and its present files go to the trash of ${agent}`]),
    ]);
    return [...effects, ...warnings];
  };
  return (
    <Action
      danger
      small={choice.backup_id !== ''}
      label={label}
      question={`Restore ${choice.name}?`}
      done={`${choice.name} is being restored.`}
      plan={plan}
      run={() => call('Restores/RestoreBackups', planned.current)}
    >
      <p>The application will no longer see what was written after the backup.</p>
    </Action>
  );
}

/** Restores that are under way, have failed, or began within a day. */
export function RestoreProgress({ volumes }: { volumes: readonly api.NamedVolume[] }) {
  const names = new Set(volumes.map((one) => (one.shared ? one.name : `${one.holder}:${one.ordinal}`)));
  const restores = (useQuery('Restores/ListRestores', {}).data?.restores ?? []).filter(
    ({ name, state, started_ms: ms }) =>
      names.has(name) && state !== 'cancelled' && (state !== 'done' || ms > Date.now() - DAY_MS),
  );
  return (
    <>
      {restores.map((one) => (
        <RestoreNotice key={one.name} restore={one} />
      ))}
    </>
  );
}

function RestoreNotice({ restore }: { restore: api.RestoreStatus }) {
  const { name, role, state, done_bytes: done, total_bytes: total } = restore;
  const isRunning = !ENDED.includes(state);
  const mayCancel = useAllowed('volume.import', { roles: [role] });
  return (
    <Notice tone={isRunning ? 'busy' : state === 'done' ? 'good' : 'bad'}>
      <strong>
        The restore of {name} {state === 'failed' ? 'has' : 'is'} {state}.
      </strong>{' '}
      It began <Ago ms={restore.started_ms} />.{' '}
      {isRunning && total > 0 && `It has ${formatSize(done)} of ${formatSize(total)}. `}
      <Prose text={message(restore.message)} />{' '}
      {mayCancel && state !== 'done' && (
        <Action
          small
          label="Give up"
          question={`Give up the restore of ${name}?`}
          done="The restore is being given up."
          run={() => call('Restores/CancelRestores', { name })}
        >
          <p>Restores that began together with this one end too.</p>
        </Action>
      )}
    </Notice>
  );
}

export function BackupsCard({ volume: { name, role, backup } }: { volume: api.NamedVolume }) {
  const mayRestore = useAllowed('volume.import', { roles: [role] });
  // Each listing starts restic, so only a new backup causes one.
  const key = backup === undefined || backup.state === 'stopped' ? null : `${name} ${backup.last_at_ms}`;
  const query = useLoad(key, (signal) => call('Backups/ListBackups', { name }, signal), ONCE);
  if (backup === undefined || key === null)
    return (
      <Card title="Backups">
        <p class="muted">
          Backups are off. An admin turns them on with <code>tepui backups configure</code>.
        </p>
      </Card>
    );
  const columns: TableColumn<api.Backup>[] = [
    {
      title: 'Backup',
      cell: ({ time_ms: ms, kind }) => (
        <span class="named">
          <span>{dateTime(ms)}</span>
          <small>{kind}</small>
        </span>
      ),
    },
    { title: 'Id', from: 'medium', width: 140, cell: ({ id }) => <code>{id.slice(0, 8)}</code> },
    { title: 'Age', from: 'medium', right: true, width: 120, cell: (one) => <Ago ms={one.time_ms} /> },
  ];
  if (mayRestore)
    columns.push({
      title: 'Action',
      right: true,
      width: 112,
      cell: ({ id, kind }) =>
        kind !== 'dump' && <RestoreAction label="Restore" choice={{ name, role, backup_id: id }} />,
    });
  return (
    <Card
      flush
      title="Backups"
      aside={<State of={backupState(backup)} {...(backup.running && { tone: 'busy' })} />}
    >
      <div class="card-body content">
        {backup.message !== '' && (
          <Notice tone="bad">
            <Prose text={message(backup.message)} />
          </Notice>
        )}
        {backup.drill && <DrillProblem name={name} drill={backup.drill} />}
        <Facts
          of={[
            ['Last consistent', <Ago ms={backup.last_consistent_at_ms} />],
            ['Last proved', <LastDrill drill={backup.drill} />],
            ['Size', backup.bytes > 0 && formatSize(backup.bytes)],
            ['Next', <Ago ms={backup.next_at_ms} />],
          ]}
        />
      </div>
      <Loaded query={query}>
        {({ backups }) => (
          <Table
            label="Backups"
            columns={columns}
            rows={backups.filter((one) => one.role === role && one.name === name)}
            keyOf={({ id }) => id}
            empty={null}
          />
        )}
      </Loaded>
    </Card>
  );
}
