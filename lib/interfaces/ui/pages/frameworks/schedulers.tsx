// The list of schedulers, and the summary of one. Its program chose every text in it.
import { formatDuration } from '../../../../base/primitives/text/index.js';
import { Action } from '../../components/action.js';
import { Ago, Facts, Named, None, State, Tags } from '../../components/basics.js';
import { Card, Empty, Gaps, Loaded } from '../../components/page.js';
import { Table, type TableColumn } from '../../components/table.js';
import { call } from '../../data/connection.js';
import { number, plural } from '../../data/format.js';
import type { api } from '../../data/http.js';
import { useCan } from '../../data/identity.js';
import { useQuery } from '../../data/query.js';
import { links } from '../../shell/links.js';
import { useParam } from '../../shell/router.js';

type Props = { scheduler: api.SchedulerSummary };

const COUNTS = [
  ['Waiting', 'waiting'],
  ['Running', 'running'],
  ['Succeeded', 'succeeded'],
  ['Failed', 'failed'],
] as const;

/** The masters count the uncommitted tasks as running, although they have ended. */
function countOf(progress: api.SchedulerProgress, key: (typeof COUNTS)[number][1]): number {
  return progress[key] - (key === 'running' ? progress.uncommitted : 0);
}

/** On the page of its framework, the card links to the scheduler's own page. */
export function SchedulerCard({ scheduler, isOwnPage = false }: Props & { isOwnPage?: boolean }) {
  const { id, state, replicas, progress, settings, expires_ms: expiresMs } = scheduler;
  const [active, ...standbys] = replicas;
  // Unless the scheduler runs, the reasons are out of date.
  const waits = state === 'running' ? progress!.waits : [];
  return (
    <Card title="Scheduler" aside={<RemoveScheduler scheduler={scheduler} />}>
      {state === 'paused' && <p class="muted">No task is launched until a program starts or submits.</p>}
      {/* A scheduler that is kept in znodes has no id, and its replicas launch its tasks. */}
      {state === 'idle' && id === '' && (
        <p class="muted">
          No replica runs, so no task is launched until the program is started again. The counts are those of
          the last active replica.
        </p>
      )}
      <Facts
        of={[
          ['State', <SchedulerState scheduler={scheduler} />],
          ...COUNTS.map(([title, key]) => [title, number(countOf(progress!, key))] as const),
          ['Uncommitted', progress!.uncommitted > 0 && number(progress!.uncommitted)],
          ['Principal', isOwnPage && scheduler.principal],
          ['Team', scheduler.team !== scheduler.principal && scheduler.team],
          ['Most running', settings && settings.max_running > 0 && number(settings.max_running)],
          [
            'Results kept for',
            settings && settings.task_retention_ms > 0 && formatDuration(settings.task_retention_ms),
          ],
          [
            'Framework',
            isOwnPage && ['running', 'idle'].includes(state) && (
              <a href={links.framework(scheduler.framework_id)}>Attempts and timeline</a>
            ),
          ],
          ['Tasks', !isOwnPage && id !== '' && <a href={links.scheduler(scheduler)}>Queue and results</a>],
          ['Records expire', expiresMs > 0 && <Ago ms={expiresMs} />],
        ]}
      />
      <Facts
        wide
        of={[
          ['Active replica', active !== undefined && <Tags of={[active]} />],
          ['Standbys', active !== undefined && (standbys.length === 0 ? 'none' : <Tags of={standbys} />)],
          [
            'Why tasks wait',
            waits.length > 0 &&
              waits.map(({ id, tasks, reason }) => (
                <p>
                  <code>{id}</code>
                  {tasks > 1 && ` and ${plural(tasks - 1, 'similar task')}`}: {reason}
                </p>
              )),
          ],
        ]}
      />
    </Card>
  );
}

function SchedulerState({ scheduler: { state } }: Props) {
  return state === 'paused' || state === 'removing' ? <State of={state} tone="warn" /> : <State of={state} />;
}

function RemoveScheduler({ scheduler: { name, principal, czxid, state } }: Props) {
  if (!useCan()('framework.teardown') || state === 'removing') return null;
  return (
    <Action
      danger
      small
      label="Remove"
      question={`Remove the scheduler ${name}?`}
      done={`${name} is being removed.`}
      run={() => call('Schedulers/RemoveScheduler', { name, principal, czxid })}
    >
      <p>
        This ends its replicas, kills its tasks, and deletes its results and its data. If its program is
        started again, it runs every task again.
      </p>
    </Action>
  );
}

const COLUMNS: readonly TableColumn<api.SchedulerSummary>[] = [
  {
    title: 'Scheduler',
    cell: ({ name, principal, id, framework_id: frameworkId }) => (
      <Named
        to={id === '' ? links.framework(frameworkId) : links.scheduler({ name, id })}
        name={name}
        detail={principal}
      />
    ),
  },
  { title: 'State', width: 120, cell: (scheduler) => <SchedulerState scheduler={scheduler} /> },
  { title: 'Active replica', from: 'wide', width: 180, cell: ({ replicas }) => replicas[0] ?? <None /> },
  ...COUNTS.map(([title, key]): TableColumn<api.SchedulerSummary> => ({
    title,
    from: 'medium',
    right: true,
    width: 96,
    cell: ({ progress }) => number(countOf(progress!, key)),
  })),
  {
    title: 'Actions',
    right: true,
    width: 110,
    cell: (scheduler) => <RemoveScheduler scheduler={scheduler} />,
  },
];

/** It also lists the finished schedulers, whose frameworks the masters may have forgotten. */
export function SchedulerTable() {
  const [filter] = useParam('q');
  const query = useQuery('Schedulers/ListSchedulers', {});
  const matches = ({ name, principal }: api.SchedulerSummary): boolean =>
    `${name}\n${principal}`.toLowerCase().includes(filter.toLowerCase());
  return (
    <Loaded query={query}>
      {({ items, truncated }) => (
        <>
          <Gaps
            of={
              truncated ? ['There are more schedulers. `tepui schedulers show NAME` finds any of them.'] : []
            }
          />
          <Table
            label="Schedulers"
            columns={COLUMNS}
            rows={items.filter(matches)}
            keyOf={({ path }) => path}
            empty={
              <Empty
                title="No schedulers"
                hint="A program's `Scheduler`, or `tepui schedulers submit --create`, creates one."
              />
            }
          />
        </>
      )}
    </Loaded>
  );
}
