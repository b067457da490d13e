import { Filter } from '../../components/controls.js';
import { Card, Empty, Loaded, Page } from '../../components/page.js';
import { useQuery } from '../../data/query.js';
import { ScheduledTaskPage } from './scheduled-task.js';
import { ScheduledTasks } from './scheduled-tasks.js';
import { SchedulerCard, SchedulerTable } from './schedulers.js';

export function SchedulersPage() {
  return (
    <Page title="Schedulers">
      <Card flush>
        <div class="toolbar">
          <Filter label="Filter schedulers" />
        </div>
        <SchedulerTable />
      </Card>
    </Page>
  );
}

/** A scheduler's page has its own id in the link, because a finished scheduler's framework is forgotten or replaced. */
export function SchedulerPage({
  name,
  id,
  task,
  tab,
}: {
  name: string;
  id: string;
  task: string | undefined;
  tab: string;
}) {
  const query = useQuery('Schedulers/ListSchedulers', { name });
  const scheduler = query.data?.items.find((one) => one.id === id);
  if (scheduler !== undefined && task !== undefined)
    return <ScheduledTaskPage key={task} scheduler={scheduler} id={task} tab={tab} />;
  return (
    <Page title={name} trail={[['Schedulers', '#/schedulers']]}>
      <Loaded query={query}>
        {() =>
          scheduler === undefined ? (
            <Empty title="No such scheduler" hint="It may have been removed." />
          ) : (
            <>
              <SchedulerCard scheduler={scheduler} isOwnPage />
              <ScheduledTasks scheduler={scheduler} />
            </>
          )
        }
      </Loaded>
    </Page>
  );
}
