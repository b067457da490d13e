import { formatDuration } from '../../../../base/primitives/text/index.js';
import { Ago, Facts, Named, None } from '../../components/basics.js';
import { Link, LogsLink } from '../../components/link.js';
import { Card, Empty, Loaded, Notice, Page } from '../../components/page.js';
import { Table, type TableColumn } from '../../components/table.js';
import { number, sentence, words } from '../../data/format.js';
import type { api } from '../../data/http.js';
import { useQuery } from '../../data/query.js';
import { ORCHESTRATOR, links } from '../../shell/links.js';
import { GangQueue } from './gangs.js';
import { RunState, runTone } from './run-state.js';

const CHARTED_RUNS = 40;

function msOf({ started_ms: started, ended_ms: ended }: api.JobRun | api.JobTask): number {
  return started === 0 ? 0 : (ended || Date.now()) - started;
}

function took(run: api.JobRun | api.JobTask) {
  return run.started_ms === 0 ? <None /> : msOf(run) < 1000 ? '<1 s' : formatDuration(msOf(run));
}

function logsOf(task: api.JobTask | undefined) {
  return task === undefined ? <None /> : <LogsLink to={links.task(ORCHESTRATOR, task.task_id, 'logs')} />;
}

/** Returns the task whose output explains how the run went. Other tasks may succeed after the one that fails it. */
function decisiveTask({ state, tasks }: api.JobRun): api.JobTask | undefined {
  return tasks.findLast((task) => state === 'failed' && task.state === 'failed') ?? tasks.at(-1);
}

const runLink = (run: api.JobRun): string => `${links.job(run.job)}/runs/${run.number}`;

const RUN_COLUMNS: readonly TableColumn<api.JobRun>[] = [
  {
    title: 'Run',
    cell: (run) => <Named to={runLink(run)} name={`Run ${run.number}`} detail={run.message} />,
  },
  { title: 'State', width: 130, cell: ({ state }) => <RunState of={state} /> },
  { title: 'Started by', from: 'wide', width: 120, cell: ({ trigger }) => words(trigger) },
  { title: 'Due', from: 'medium', right: true, width: 124, cell: (run) => <Ago ms={run.due_ms} /> },
  { title: 'Took', from: 'medium', right: true, width: 96, cell: took },
  { title: 'Output', right: true, width: 80, cell: (run) => logsOf(decisiveTask(run)) },
];

export function Runs({ name }: { name: string }) {
  return (
    <Card flush title="History">
      <Loaded query={useQuery('Jobs/ListRuns', { name }, { everyMs: 2000 })}>
        {({ runs }) => {
          const charted = runs.slice(0, CHARTED_RUNS).toReversed();
          const longest = Math.max(1, ...charted.map(msOf));
          return (
            <>
              <div class="runs" aria-hidden="true" hidden={runs.length < 2}>
                {charted.map((run) => (
                  <a
                    key={run.number}
                    class={runTone(run.state)}
                    style={{ height: `${(100 * msOf(run)) / longest}%` }}
                    href={runLink(run)}
                    title={`Run ${run.number}: ${run.state}, ${formatDuration(msOf(run))}`}
                    tabIndex={-1}
                  />
                ))}
              </div>
              <Table
                label="Runs"
                columns={RUN_COLUMNS}
                rows={runs}
                keyOf={(run) => String(run.number)}
                empty={<Empty title="It has not run yet" />}
              />
            </>
          );
        }}
      </Loaded>
    </Card>
  );
}

const TASK_COLUMNS: readonly TableColumn<api.JobTask>[] = [
  {
    title: 'Task',
    cell: (task) => (
      <Named to={links.task(ORCHESTRATOR, task.task_id)} name={task.task_id} detail={task.message} />
    ),
  },
  { title: 'State', width: 130, cell: ({ state }) => <RunState of={state} /> },
  {
    title: 'Host',
    from: 'wide',
    width: 150,
    cell: (task) => <Link to={links.agent(task.agent_id)}>{task.host}</Link>,
  },
  { title: 'Attempt', from: 'medium', right: true, width: 90, cell: ({ attempt }) => attempt },
  { title: 'Took', from: 'medium', right: true, width: 96, cell: took },
  { title: 'Output', right: true, width: 80, cell: logsOf },
];

const RANK_COLUMNS: readonly TableColumn<api.JobTask>[] = [
  { title: 'Rank', width: 72, cell: ({ index }) => index },
  ...TASK_COLUMNS,
];

export function Ranks({ title = 'Ranks', of }: { title?: string; of: readonly api.JobTask[] }) {
  if (of.length === 0) return null;
  return (
    <Card flush title={title}>
      <Table label={title} columns={RANK_COLUMNS} rows={of} keyOf={(task) => task.task_id} empty={null} />
    </Card>
  );
}

function GangTasks({ run: { job, tasks, gang } }: { run: api.JobRun }) {
  const { phase, ranks } = gang!;
  const current = new Set(ranks.map((task) => task.task_id));
  return (
    <>
      {phase === 'queued' && <GangQueue job={job} />}
      <Ranks of={ranks} />
      <Ranks title="Earlier attempts" of={tasks.filter((task) => !current.has(task.task_id))} />
    </>
  );
}

export function RunPage({ name, run: text }: { name: string; run: string }) {
  const query = useQuery('Jobs/GetRun', { name, number: Number(text) || 0 }, { everyMs: 2000 });
  return (
    <Page
      title={`Run ${text}`}
      trail={[
        ['Jobs', '#/jobs'],
        [name, links.job(name)],
      ]}
      state={query.data && <RunState of={query.data.state} />}
    >
      <Loaded query={query}>
        {(run) => (
          <>
            {run.message !== '' && (
              <Notice tone={run.state === 'failed' ? 'bad' : 'warn'}>{sentence(run.message)}</Notice>
            )}
            {run.message === '' && !!run.gang?.message && (
              <Notice tone="warn">{sentence(run.gang.message)}</Notice>
            )}
            <Card>
              <Facts
                of={[
                  ['Phase', !!run.gang?.phase && <RunState of={run.gang.phase} />],
                  ['Attempt', !!run.gang && number(run.gang.attempt)],
                  ['Started by', words(run.trigger)],
                  ['Due', <Ago ms={run.due_ms} />],
                  ['Took', took(run)],
                  ['Tasks succeeded', `${number(run.succeeded)} of ${number(run.count)}`],
                  ['Slots', run.slots > 1 && number(run.slots)],
                ]}
              />
            </Card>
            {run.gang ? (
              <GangTasks run={run} />
            ) : (
              <Card flush title="Tasks">
                <Table
                  label="Tasks"
                  columns={TASK_COLUMNS}
                  rows={run.tasks}
                  keyOf={(task) => task.task_id}
                  empty={<Empty title="No task was launched" />}
                />
              </Card>
            )}
          </>
        )}
      </Loaded>
    </Page>
  );
}
