import { Ago, Named, None } from '../../components/basics.js';
import { Filter, matches, useFilter } from '../../components/controls.js';
import { Card, Empty, Loaded, Page } from '../../components/page.js';
import { NoMatch } from '../../components/paged-table.js';
import { Table, type TableColumn } from '../../components/table.js';
import type { api } from '../../data/http.js';
import { useCan } from '../../data/identity.js';
import { useQuery } from '../../data/query.js';
import { links } from '../../shell/links.js';
import { GangQueue, gangSummary } from './gangs.js';
import { JobGraph } from './graph.js';
import { RunState } from './run-state.js';

export function triggerOf({ schedule, time_zone: zone, parents, manual }: api.JobStatus): string {
  if (schedule !== '') return `${schedule} (${zone})`;
  return parents.length > 0 ? `after ${parents.join(', ')}` : manual ? 'by hand' : 'once';
}

function detailOf(job: api.JobStatus): string {
  const run = job.active[0] ?? job.last_run;
  return run?.gang ? `${triggerOf(job)} · ${gangSummary(run)}` : triggerOf(job);
}

export const JOB_COLUMNS: readonly TableColumn<api.JobStatus>[] = [
  { title: 'Job', cell: (job) => <Named to={links.job(job.name)} name={job.name} detail={detailOf(job)} /> },
  { title: 'State', from: 'medium', width: 130, cell: ({ state }) => <RunState of={state} /> },
  {
    title: 'Last run',
    width: 136,
    cell: ({ last_run: run }) => (run ? <RunState of={run.state} /> : <None />),
  },
  {
    title: 'Ended',
    from: 'wide',
    right: true,
    width: 124,
    cell: ({ last_run: run }) => <Ago ms={run?.ended_ms ?? 0} />,
  },
  { title: 'Retries', from: 'wide', right: true, width: 84, cell: ({ retries }) => retries || <None /> },
  { title: 'Last failure', from: 'wide', cell: ({ last_failure: task }) => task?.message ?? <None /> },
  { title: 'Next run', from: 'medium', right: true, width: 124, cell: (job) => <Ago ms={job.next_run_ms} /> },
];

export function JobsPage() {
  const query = useQuery('Jobs/ListJobs', {}, { everyMs: 2000 });
  const filter = useFilter();
  const empty = (
    <Empty
      title="No jobs yet"
      hint="A job runs once, on a schedule, or after other jobs."
      command="tepui apply -f nightly.yaml"
    />
  );
  const create = useCan()('job.write') && (
    <a class="button primary" href={links.create('job')}>
      New job
    </a>
  );
  return (
    <Page title="Jobs" actions={create}>
      <JobGraph jobs={query.data?.jobs ?? []} />
      <GangQueue />
      <Card flush>
        <div class="toolbar">
          <Filter label="Filter jobs" />
        </div>
        <Loaded query={query}>
          {({ jobs }) => (
            <Table
              label="Jobs"
              columns={JOB_COLUMNS}
              rows={jobs.filter((job) =>
                matches(filter, job.name, job.role, triggerOf(job), job.state, job.last_run?.state ?? ''),
              )}
              keyOf={({ name }) => name}
              empty={jobs.length === 0 ? empty : <NoMatch />}
            />
          )}
        </Loaded>
      </Card>
    </Page>
  );
}
