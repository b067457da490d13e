import { Option, type Command } from 'commander';
import { TepuiError } from '../../base/index.js';
import { diagnosticsService, type api } from '../../wire/index.js';
import { addListingFlags, wholeNumber, type ClientFlags, type Context, type Run } from '../context.js';
import { EXIT } from '../exit.js';
import { table, type Column } from '../table.js';
import { withOperator } from './with-operator.js';

const KINDS = ['task', 'service', 'job', 'agent', 'framework'];

interface TimelineFlags extends ClientFlags {
  readonly kind?: string;
  readonly framework?: string;
  readonly lines: string;
  readonly notable?: boolean;
}

const COLUMNS: readonly Column[] = [
  { title: 'TIME' },
  { title: 'SUBJECT' },
  { title: 'EVENT', state: true },
  { title: 'DETAIL' },
];

export function addTimeline(program: Command, run: Run): void {
  const command = program
    .command('timeline')
    .description('Show what happened to a task, service, job, agent or framework, and why')
    .argument('[name...]', 'its id or name, which may follow its kind (default: the whole cluster)')
    .addOption(
      new Option('--kind <kind>', 'what the name refers to (default: the first that has it)').choices(KINDS),
    )
    .option('--framework <framework>', "the id or name of a task's framework, if several have such a task")
    .option('-n, --lines <count>', 'how many of the newest events to show, at most 1000', '100')
    .option('--notable', 'leave out the routine events of tasks');
  addListingFlags(command).action((words: string[], flags: TimelineFlags) =>
    run(flags, (context) => show(context, words)),
  );
}

function show(context: Context<TimelineFlags>, words: readonly string[]): Promise<number> {
  const { kind = '', framework = '', lines, notable = false } = context.flags;
  if (words.length > 2 || (words.length === 2 && !KINDS.includes(words[0]!)))
    throw new TepuiError('USAGE', `give one name, or one of ${KINDS.join(', ')} and then a name`);
  const subject = { kind: words.length === 2 ? words[0]! : kind, name: words.at(-1) ?? '' };
  if (subject.name === '' && (words.length > 0 || kind !== '' || framework !== ''))
    throw new TepuiError('USAGE', 'the name is missing');
  const request = { ...subject, framework, notable, limit: wholeNumber('--lines', lines, 1) };
  return withOperator(context, async (operator) => {
    const reply = await operator.invoke(diagnosticsService.methods.timeline, request);
    context.print(timelineJson(reply), () => timelineText(reply));
    return EXIT.done;
  });
}

export function timelineJson({
  kind,
  events,
  truncated,
  complete_since_ms: completeSinceMs,
}: api.TimelineReply): object {
  const items = events.map(({ time_ms: timeMs, framework_id: frameworkId, agent_id: agentId, ...rest }) => ({
    timeMs,
    ...rest,
    frameworkId,
    agentId,
  }));
  return { kind, items, truncated, completeSinceMs };
}

function timelineText({ events, truncated, complete_since_ms: sinceMs }: api.TimelineReply): string {
  const rows = events.map(({ time_ms, kind, id, name, event, detail }) => {
    const subject =
      kind === 'cluster'
        ? id === ''
          ? kind
          : `master ${id}`
        : `${kind} ${kind === 'task' || name === '' ? id : name}`;
    return [new Date(time_ms).toISOString(), subject, event, detail];
  });
  if (truncated) return `${table(COLUMNS, rows)}\nThere are older events; raise --lines.\n`;
  const isPartial = events.length === 0 || events[0]!.time_ms < sinceMs;
  const note = `\nThe masters remember events since ${new Date(sinceMs).toISOString()}. Of the time before, they know only what the state shows.\n`;
  return table(COLUMNS, rows) + (isPartial ? note : '');
}
