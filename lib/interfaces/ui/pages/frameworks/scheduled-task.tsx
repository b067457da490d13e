// One task of a scheduler. Its record outlasts the masters' memory of its attempts.
import { formatSize } from '../../../../base/primitives/text/index.js';
import { Ago, Copyable, Facts } from '../../components/basics.js';
import { Content } from '../../components/content.js';
import { Link } from '../../components/link.js';
import { Card, Empty, Loaded, Notice, Page, Tabs } from '../../components/page.js';
import { message, number, words } from '../../data/format.js';
import { bytesOf, type api } from '../../data/http.js';
import { useCan } from '../../data/identity.js';
import { useQuery } from '../../data/query.js';
import { links } from '../../shell/links.js';
import { Logs } from '../tasks/logs.js';
import { PhaseState, TaskAction, type ScheduledTaskRow } from './scheduled-tasks.js';

export function ScheduledTaskPage({
  scheduler,
  id,
  tab,
}: {
  scheduler: api.SchedulerSummary;
  id: string;
  tab: string;
}) {
  const can = useCan();
  const query = useQuery('Schedulers/UpdateScheduler', {
    scheduler: { id: scheduler.id },
    steps: [{ watch: id }],
  });
  const found = query.data?.answers[0]?.task;
  const task = found?.phase === 'UNKNOWN' ? undefined : found;
  return (
    <Page
      title={id}
      trail={[
        ['Schedulers', '#/schedulers'],
        [scheduler.name, links.scheduler(scheduler)],
      ]}
      state={task && <PhaseState task={task} />}
      actions={task && <TaskAction scheduler={scheduler} task={task} />}
    >
      <Loaded query={query}>
        {() =>
          task === undefined ? (
            <Empty title="No such task" hint="It may have been forgotten." />
          ) : (
            <Tabs base={links.scheduler(scheduler, id)} current={tab}>
              {{
                Overview: () => <Overview task={task} />,
                Logs:
                  task.task_id !== '' &&
                  can('sandbox.read') &&
                  (() => (
                    <Logs
                      key={task.task_id}
                      task={{ framework_id: task.framework_id, task_id: task.task_id }}
                    />
                  )),
              }}
            </Tabs>
          )
        }
      </Loaded>
    </Page>
  );
}

function Overview({ task }: { task: ScheduledTaskRow }) {
  const { phase, state, stderr, value, command, error } = task;
  const outputs = Object.entries(task.outputs);
  return (
    <>
      {phase === 'FAILED' && (
        <Notice tone="bad">
          <strong>{words(state)}.</strong> {message(task.message)}
        </Notice>
      )}
      {phase !== 'FAILED' && error && <Notice tone="warn">{message(error.message)}</Notice>}
      {stderr !== '' && (
        <Card flush title="End of standard error">
          <pre class="code tall" role="region" aria-label="End of standard error" tabIndex={0}>
            {stderr}
          </pre>
        </Card>
      )}
      {value !== undefined && (
        <Card flush title="Value">
          <Content label="Value" data={bytesOf(value)} truncated={false} />
        </Card>
      )}
      <Card title="Details">
        <Facts
          of={[
            ['Name', task.name !== task.id && task.name],
            ['Submitter', task.submitter],
            ['Submitted', <Ago ms={task.submitted_ms} />],
            ['Attempts', number(task.attempts)],
            ['Started', task.started_ms > 0 && <Ago ms={task.started_ms} />],
            ['Ended', task.ended_ms > 0 && <Ago ms={task.ended_ms} />],
            ['Agent', task.agent_id !== '' && <Link to={links.agent(task.agent_id)}>{task.hostname}</Link>],
            ['Exit code', task.exit_code],
          ]}
        />
        <Facts
          wide
          of={[
            ['Latest attempt', task.task_id !== '' && <Copyable text={task.task_id} />],
            ['Reason', task.reason !== '' && <code>{task.reason}</code>],
            ['Command', command !== '' && <pre class="code">{command}</pre>],
            [
              'Outputs',
              outputs.length > 0 && (
                <>
                  {outputs.map(([path, { size, directory }]) => (
                    <p>
                      <code>{directory ? `${path}/` : path}</code> {formatSize(size)}
                    </p>
                  ))}
                  <p class="muted">
                    <code>tepui schedulers download</code> fetches them.
                  </p>
                </>
              ),
            ],
          ]}
        />
      </Card>
    </>
  );
}
