import { isHiddenValue } from '../../../../workloads/display/index.js';
import { Action } from '../../components/action.js';
import { Ago, Copyable, Facts, State } from '../../components/basics.js';
import { HiddenPairs, HiddenValue } from '../../components/hidden-value.js';
import { Link } from '../../components/link.js';
import { Card, Loaded, Notice, Page, Tabs } from '../../components/page.js';
import { RoleLink } from '../../components/role-link.js';
import { Timeline } from '../../components/timeline.js';
import { Usage } from '../../components/usage.js';
import { call } from '../../data/connection.js';
import { megabytes, message, number, taskState, words } from '../../data/format.js';
import type { api } from '../../data/http.js';
import { useAllowed } from '../../data/identity.js';
import { useQuery } from '../../data/query.js';
import { links } from '../../shell/links.js';
import { FailedChecks } from './failed-checks.js';
import { Files } from './files.js';
import { Logs } from './logs.js';
import { ACTIVE_PHASES } from './tasks.js';
import { Terminal } from './terminal.js';

interface TaskPageProps {
  readonly frameworkId: string;
  readonly id: string;
  readonly tab: string;
  readonly file: readonly string[];
}

export function TaskPage({ frameworkId, id, tab, file }: TaskPageProps) {
  const target = { framework_id: frameworkId, task_id: id };
  const query = useQuery('Views/GetTask', target);
  const task = query.data?.task;
  const name = task?.name || id;
  const mayKill = useAllowed('task.kill', target);
  const mayRead = useAllowed('sandbox.read', target);
  const mayExec = useAllowed('task.exec', target);
  const kill = mayKill && task && ACTIVE_PHASES.includes(task.phase) && (
    <Action
      danger
      label="Kill"
      question={`Kill ${name}?`}
      done={`${name} is being killed.`}
      run={() => call('Operator/KillTask', target)}
    >
      <p>
        It gets SIGTERM, and SIGKILL after its grace period. Its framework may start another task in its
        place.
      </p>
    </Action>
  );
  return (
    <Page
      title={name}
      trail={[['Tasks', '#/tasks']]}
      state={task && <State of={taskState(task)} />}
      actions={kill}
    >
      <Loaded query={query}>
        {(details) => (
          <Tabs base={links.task(frameworkId, id)} current={tab}>
            {{
              Overview: () => <Overview details={details} mayRead={mayRead} />,
              Logs: mayRead && (() => <Logs task={target} />),
              Files: mayRead && (() => <Files key={file.join('/')} task={target} names={file} />),
              Terminal: mayExec && (() => <Terminal tasks={task?.phase === 'running' ? [target] : []} />),
            }}
          </Tabs>
        )}
      </Loaded>
    </Page>
  );
}

function Overview({ details, mayRead }: { details: api.TaskDetails; mayRead: boolean }) {
  const { reason, message: said, command, labels, healthy, service, job } = details;
  const task = details.task!;
  const { cpus, mem_mb: memMb, disk_mb: diskMb, gpus } = task.resources!;
  const active = ACTIVE_PHASES.includes(task.phase);
  const wrong = task.phase === 'failed' || task.phase === 'unreachable';
  return (
    <>
      {wrong && (
        <Notice tone="bad">
          <strong>{words(taskState(task))}.</strong> {message(said)}{' '}
          {mayRead && <a href={links.task(task.framework_id, task.id, 'logs')}>Show its output</a>}
        </Notice>
      )}
      {active && details.kill_requested && (
        <Notice tone="warn">A kill was requested. The task has not exited yet.</Notice>
      )}
      {(service !== '' || healthy === false) && (
        <FailedChecks key={task.id} task={{ framework_id: task.framework_id, task_id: task.id }} />
      )}
      {task.phase === 'running' && (
        <Usage
          agentIds={[task.agent_id]}
          limit={task.resources!}
          limitName={details.executor_id === '' ? 'requested' : 'requested; measured for its whole executor'}
          wanted={(frameworkId, id) =>
            frameworkId === task.framework_id && id === (details.executor_id || task.id)
          }
        />
      )}
      <Card title="Details">
        <Facts
          of={[
            ['Service', service !== '' && <Link to={links.service(service)}>{service}</Link>],
            ['Job', job !== '' && <Link to={links.job(job)}>{job}</Link>],
            [
              'Framework',
              <Link to={links.framework(task.framework_id)}>{task.framework_name || task.framework_id}</Link>,
            ],
            ['Agent', <Link to={links.agent(task.agent_id)}>{task.agent_name || task.agent_id}</Link>],
            ['Role', <RoleLink role={task.role} />],
            ['Launched', <Ago ms={task.launched_at_ms} />],
            ['Ended', !active && <Ago ms={task.changed_at_ms} />],
            ['Health', active && healthy !== undefined && <State of={healthy ? 'healthy' : 'unhealthy'} />],
            ['CPUs', number(cpus)],
            ['Memory', megabytes(memMb)],
            ['Disk', diskMb > 0 && megabytes(diskMb)],
            ['GPUs', gpus > 0 && number(gpus)],
            ['Ports', details.ports],
            ['User', details.user],
            ['Image', details.image],
            ['Executor', details.executor_id],
          ]}
        />
        <Facts
          wide
          of={[
            ['Id', <Copyable text={task.id} />],
            // Mesos's reason for an unreachable task is AGENT_REMOVED, although nobody has removed the agent.
            ['Reason', reason !== '' && task.phase !== 'unreachable' && <code>{reason}</code>],
            ['Last message', !wrong && said],
            ['Spec at launch', details.spec_version !== undefined && `Version ${details.spec_version}`],
            ['Labels', labels.length > 0 && <HiddenPairs of={labels} />],
            [
              'Command',
              command !== '' && (
                <pre class="code">
                  {isHiddenValue('command', command) ? <HiddenValue text={command} /> : command}
                </pre>
              ),
            ],
          ]}
        />
      </Card>
      <Timeline of={{ kind: 'task', name: task.id, framework: task.framework_id }} />
    </>
  );
}
