// A scheduler's tasks, from its own records. Submitters and tasks chose every text in them.
import { useState } from 'preact/hooks';
import { Action } from '../../components/action.js';
import { Ago, Named, None, State } from '../../components/basics.js';
import { Choice } from '../../components/controls.js';
import { Card, Empty, Loaded } from '../../components/page.js';
import { Table, type TableColumn } from '../../components/table.js';
import { call } from '../../data/connection.js';
import { number, plural, sentence } from '../../data/format.js';
import { ApiError, type JsonForm, type api } from '../../data/http.js';
import { useCan } from '../../data/identity.js';
import { useQuery } from '../../data/query.js';
import { links } from '../../shell/links.js';
import { useParam } from '../../shell/router.js';

export type ScheduledTaskRow = JsonForm<api.ScheduledTaskInfo>;
type Phase = api.ScheduledTaskInfoPhase;
type Props = { scheduler: api.SchedulerSummary };

const PAGE = 100;
const STEPS_PER_CALL = 500;
const OPEN: readonly Phase[] = ['WAITING', 'RUNNING'];

/** Takes steps on a scheduler, and throws the first refusal. */
async function takeSteps(
  { id }: api.SchedulerSummary,
  steps: readonly object[],
): Promise<readonly JsonForm<api.StepAnswer>[]> {
  const { answers } = await call('Schedulers/UpdateScheduler', { scheduler: { id }, steps });
  const refusal = answers.find((answer) => answer.refusal !== undefined)?.refusal;
  // The other steps have taken effect.
  if (refusal !== undefined) throw new ApiError({ ...refusal, outcome_unknown: steps.length > 1 });
  return answers;
}

async function stepForAll(
  scheduler: api.SchedulerSummary,
  step: 'cancel' | 'forget',
  phases: readonly Phase[],
  after = '',
): Promise<void> {
  const request = { scheduler: { id: scheduler.id }, phases, after, limit: STEPS_PER_CALL };
  const { items, next } = await call('Schedulers/ListScheduledTasks', request);
  if (items.length > 0)
    await takeSteps(
      scheduler,
      items.map(({ id }) => ({ [step]: id })),
    );
  if (next !== '') await stepForAll(scheduler, step, phases, next);
}

export function PhaseState({ task: { phase, cancelled } }: { task: ScheduledTaskRow }) {
  if (phase === 'FAILED' && cancelled) return <State of="cancelled" />;
  return phase === 'UNCOMMITTED' ? (
    <State of="uncommitted" tone="warn" />
  ) : (
    <State of={phase.toLowerCase()} />
  );
}

/** The button that cancels an open task, or forgets one that has ended. */
export function TaskAction({ scheduler, task: { id, phase } }: Props & { task: ScheduledTaskRow }) {
  if (!useCan()('framework.call')) return null;
  // The keys close an open dialog when the task ends, so that a click on Cancel never forgets.
  return OPEN.includes(phase) ? (
    <Action
      key="cancel"
      danger
      small
      label="Cancel task"
      question={`Cancel ${id}?`}
      done={`${id} is cancelled.`}
      run={() => takeSteps(scheduler, [{ cancel: id }])}
    >
      <p>It leaves the queue, or is killed if it runs. It gets no retry, and counts as failed.</p>
    </Action>
  ) : (
    <Action
      key="forget"
      danger
      small
      label="Forget"
      question={`Forget ${id}?`}
      done={`${id} is forgotten.`}
      run={() => takeSteps(scheduler, [{ forget: id }])}
    >
      <p>This deletes its result. If it is submitted again, it runs again.</p>
    </Action>
  );
}

function BulkActions({ scheduler }: Props) {
  const { waiting, running, uncommitted, failed } = scheduler.progress!;
  const open = waiting + running - uncommitted;
  const cancelAll = async (): Promise<void> => {
    // The waiting tasks go first, or they would take the places of the killed ones.
    await stepForAll(scheduler, 'cancel', ['WAITING']);
    await stepForAll(scheduler, 'cancel', OPEN);
  };
  if (!useCan()('framework.call')) return null;
  return (
    <div class="actions">
      {failed > 0 && (
        <Action
          danger
          small
          label="Forget failed"
          question={`Forget ${plural(failed, 'failed task')}?`}
          done="The failed tasks are forgotten."
          run={() => stepForAll(scheduler, 'forget', ['FAILED'])}
        >
          <p>This deletes their results. If they are submitted again, they run again.</p>
        </Action>
      )}
      {open > 0 && (
        <Action
          danger
          small
          label="Cancel all"
          question={`Cancel ${plural(open, 'task')}?`}
          done="The tasks are cancelled."
          run={cancelAll}
        >
          <p>Waiting tasks leave the queue, and running ones are killed. All of them count as failed.</p>
        </Action>
      )}
      <SubmitTask scheduler={scheduler} />
    </div>
  );
}

function SubmitTask({ scheduler }: Props) {
  const submit = async (form: FormData): Promise<string> => {
    const text = (name: string): string => form.get(name) as string;
    const random = crypto.getRandomValues(new Uint8Array(8));
    const id = text('id') || Array.from(random, (byte) => byte.toString(16).padStart(2, '0')).join('');
    const spec = {
      id,
      // A form ends its lines with CRLF, and a shell would take the CR for part of a word.
      shell: text('command').replaceAll('\r\n', '\n'),
      image: text('image').trim(),
      cpus: Number(text('cpus')),
      mem_mb: Number(text('mem')),
      retries: Number(text('retries')),
    };
    const [answer] = await takeSteps(scheduler, [{ submit: { spec, watch: true } }]);
    if (answer?.joined !== true) return `The task is submitted. Its id is ${id}.`;
    if (OPEN.includes(answer.task!.phase))
      return `The task ${id} already waits or runs, and was not added again. It now has these resources and retries.`;
    throw new ApiError({
      code: 'NODE_EXISTS',
      message: `The task ${id} has already run, and keeps its result. To run it again, forget it first, or give another id.`,
    });
  };
  return (
    <Action small label="Submit" question={`Submit a task to ${scheduler.name}`} run={submit}>
      <label class="field">
        Shell command
        <textarea name="command" rows={3} required spellcheck={false} />
      </label>
      <label class="field">
        Id (optional; an id runs only once)
        <input name="id" autocomplete="off" />
      </label>
      <label class="field">
        Image (optional)
        <input name="image" autocomplete="off" />
      </label>
      <label class="field">
        CPUs
        <input name="cpus" type="number" min={0.01} step="any" required defaultValue="0.1" />
      </label>
      <label class="field">
        Memory in MB
        <input name="mem" type="number" min={1} required defaultValue="128" />
      </label>
      <label class="field">
        Retries
        <input name="retries" type="number" min={0} max={1000} required defaultValue="0" />
      </label>
    </Action>
  );
}

function columnsFor(scheduler: api.SchedulerSummary): TableColumn<ScheduledTaskRow>[] {
  return [
    {
      title: 'Task',
      cell: ({ id, command }) => <Named to={links.scheduler(scheduler, id)} name={id} detail={command} />,
    },
    { title: 'State', width: 130, cell: (task) => <PhaseState task={task} /> },
    {
      title: 'Message',
      from: 'wide',
      cell: ({ phase, message }) =>
        phase === 'SUCCEEDED' || message === '' ? <None /> : <span title={message}>{message}</span>,
    },
    { title: 'Attempts', from: 'wide', right: true, width: 96, cell: ({ attempts }) => number(attempts) },
    {
      title: 'Submitted',
      from: 'medium',
      right: true,
      width: 120,
      cell: (task) => <Ago ms={task.submitted_ms} />,
    },
    {
      title: 'Actions',
      from: 'medium',
      right: true,
      width: 130,
      cell: (task) => <TaskAction scheduler={scheduler} task={task} />,
    },
  ];
}

export function ScheduledTasks({ scheduler }: Props) {
  const [phase, setPhase] = useParam('phase', 'all');
  const { waiting, running, uncommitted, succeeded, failed, expired } = scheduler.progress!;
  const counts = { waiting, running: running - uncommitted, uncommitted, succeeded, failed, expired };
  const options = Object.entries(counts)
    .filter(([name, count]) => count > 0 || name === phase || !['uncommitted', 'expired'].includes(name))
    .map(([name, count]) => [name, sentence(name), count] as const);
  return (
    <Card flush>
      <div class="toolbar">
        <Choice label="State" value={phase} onChange={setPhase} options={[['all', 'All'], ...options]} />
        <BulkActions scheduler={scheduler} />
      </div>
      <TaskPages
        key={phase}
        scheduler={scheduler}
        phases={Object.hasOwn(counts, phase) ? [phase.toUpperCase() as Phase] : []}
      />
    </Card>
  );
}

function TaskPages({ scheduler, phases }: Props & { phases: readonly Phase[] }) {
  /** The `after` of each page from the second up to the shown one. */
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const request = { scheduler: { id: scheduler.id }, phases, after: cursors.at(-1) ?? '', limit: PAGE };
  return (
    <Loaded query={useQuery('Schedulers/ListScheduledTasks', request)}>
      {({ items, next }) => (
        <>
          {(cursors.length > 0 || next !== '') && (
            <nav class="toolbar" aria-label="Pages of tasks">
              <span class="muted">Page {cursors.length + 1}, in the order of the ids</span>
              <div class="actions">
                <button
                  class="button small"
                  disabled={cursors.length === 0}
                  onClick={() => setCursors(cursors.slice(0, -1))}
                >
                  Previous
                </button>
                <button
                  class="button small"
                  disabled={next === '' || next === request.after}
                  onClick={() => setCursors([...cursors, next])}
                >
                  Next
                </button>
              </div>
            </nav>
          )}
          <Table
            label="Tasks of the scheduler"
            columns={columnsFor(scheduler)}
            rows={items}
            keyOf={({ id }) => id}
            empty={<Empty title="No tasks" />}
          />
        </>
      )}
    </Loaded>
  );
}
