import { Ago, Named, State } from '../../components/basics.js';
import { Choice, Filter } from '../../components/controls.js';
import { Link } from '../../components/link.js';
import { Card, Empty, Page } from '../../components/page.js';
import { PagedTable, usePaging } from '../../components/paged-table.js';
import type { TableColumn } from '../../components/table.js';
import { megabytes, number, sentence, taskState } from '../../data/format.js';
import type { api } from '../../data/http.js';
import { useQuery } from '../../data/query.js';
import { links } from '../../shell/links.js';
import { useParam } from '../../shell/router.js';

export const ACTIVE_PHASES: readonly string[] = ['starting', 'running', 'unreachable'];

const COLUMNS: readonly TableColumn<api.TaskRow>[] = [
  {
    title: 'Task',
    sort: 'name',
    cell: (task) => <Named to={links.task(task.framework_id, task.id)} name={task.name} detail={task.id} />,
  },
  { title: 'State', sort: 'state', width: 124, cell: (task) => <State of={taskState(task)} /> },
  {
    title: 'Framework',
    from: 'wide',
    width: 170,
    cell: (task) => (
      <Link to={links.framework(task.framework_id)}>{task.framework_name || task.framework_id}</Link>
    ),
  },
  {
    title: 'Agent',
    from: 'medium',
    width: 140,
    cell: (task) => <Link to={links.agent(task.agent_id)}>{task.agent_name || task.agent_id}</Link>,
  },
  {
    title: 'CPUs',
    sort: 'cpus',
    from: 'wide',
    right: true,
    width: 84,
    cell: (task) => number(task.resources!.cpus),
  },
  {
    title: 'Memory',
    sort: 'mem',
    from: 'wide',
    right: true,
    width: 104,
    cell: (task) => megabytes(task.resources!.mem_mb),
  },
  {
    title: 'Launched',
    sort: 'launched',
    from: 'medium',
    right: true,
    width: 124,
    cell: (task) => <Ago ms={task.launched_at_ms} />,
  },
];

export function TasksPage() {
  return (
    <Page title="Tasks">
      <TaskTable />
    </Page>
  );
}

export function TaskTable({
  of,
  initially = 'active',
}: {
  of?: Partial<api.QueryTasksRequest>;
  initially?: string;
}) {
  const [show, setShow] = useParam('show', initially);
  const paging = usePaging('-launched');
  const phasesOf = (choice: string) =>
    choice === 'all' ? [] : choice === 'active' ? ACTIVE_PHASES : [choice];
  const query = useQuery('Views/QueryTasks', { ...of, page: paging.page, phases: phasesOf(show) });
  const countOf = (choice: string): number =>
    (query.data?.phases ?? [])
      .filter(({ state }) => choice === 'all' || phasesOf(choice).includes(state))
      .reduce((sum, { count }) => sum + count, 0);
  const choices = [...new Set(['active', 'failed', 'finished', 'killed', 'all', show])];
  const empty =
    countOf('all') === 0 && of === undefined ? (
      <Empty
        title="No tasks yet"
        hint="Run one, and it appears here."
        command="tepui run --name hello -- echo hello"
      />
    ) : (
      <Empty title={show === 'all' ? 'No tasks' : `No ${show} tasks`} />
    );
  return (
    <Card flush>
      <div class="toolbar">
        <Filter label="Filter tasks" />
        <Choice
          label="State"
          value={show}
          onChange={setShow}
          options={choices.map((choice) => [choice, sentence(choice), countOf(choice)])}
        />
      </div>
      <PagedTable
        label="Tasks"
        columns={COLUMNS}
        query={query}
        paging={paging}
        keyOf={(task) => `${task.framework_id} ${task.id}`}
        empty={empty}
      />
    </Card>
  );
}
