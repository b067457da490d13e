import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { Choice, Filter, Toggle, matches, useFilter } from '../../components/controls.js';
import { Card, Notice, Problem } from '../../components/page.js';
import { plural } from '../../data/format.js';
import type { api } from '../../data/http.js';
import { useOutput, type TaskOutputState } from '../../data/output.js';
import { useParam } from '../../shell/router.js';

/** Lines are rendered in blocks, so that new output changes only the last one. */
const BLOCK_LINES = 100;
const AT_END_PIXELS = 24;
const STREAMS = ['both', 'stdout', 'stderr'];

export function Logs({ task }: { task: api.GetTaskRequest }) {
  return <LogView tasks={[task]} ending="The task has ended." />;
}

interface LogViewProps {
  /** The log goes on when they change. */
  readonly tasks: readonly api.GetTaskRequest[];
  readonly prefixOf?: (task: api.GetTaskRequest, stderr: boolean) => string;
  /** True while the tasks are not known yet. */
  readonly isLoading?: boolean;
  /** Shown below the lines once no task can write more. */
  readonly ending: ComponentChildren;
}

export function LogView({ tasks, prefixOf, isLoading = false, ending }: LogViewProps) {
  const [stream, setStream] = useParam('stream', 'both');
  const streams = stream === 'both' ? [false, true] : [stream === 'stderr'];
  const sources = tasks.flatMap((task) =>
    streams.map((stderr) => ({ task, stderr, prefix: prefixOf?.(task, stderr) ?? '' })),
  );
  const output = useOutput(stream, isLoading ? null : sources);
  const [wrap, setWrap] = useState(true);
  const [follow, setFollow] = useState(true);
  const filter = useFilter();
  const blocks = useMemo(() => blocksOf(output, filter), [output.lines, output.pending.join('\n'), filter]);
  const view = useRef<HTMLDivElement>(null);
  const lastTop = useRef(0);
  useLayoutEffect(() => {
    if (follow) view.current!.scrollTop = view.current!.scrollHeight;
  }, [blocks, follow, wrap]);
  const onScroll = (): void => {
    const { scrollTop, scrollHeight, clientHeight } = view.current!;
    if (scrollHeight - scrollTop - clientHeight < AT_END_PIXELS) setFollow(true);
    else if (scrollTop < lastTop.current) setFollow(false);
    lastTop.current = scrollTop;
  };
  const source = stream === 'both' ? 'stdout or stderr' : stream;
  const noMatch = output.hasEarlier ? 'None of the loaded lines matches.' : 'No line matches.';
  const nothing = output.state === 'loading' ? 'Loading…' : filter === '' ? `Nothing on ${source}.` : noMatch;
  return (
    <Card flush>
      <div class="toolbar">
        <Choice
          label="Stream"
          value={stream}
          onChange={setStream}
          options={STREAMS.map((one) => [one, one])}
        />
        <Filter label="Filter lines" />
        <div class="actions">
          <Toggle label="Wrap" value={wrap} onChange={setWrap} />
          <Toggle label="Follow" value={follow} onChange={setFollow} />
        </div>
      </div>
      {output.error && <Problem error={output.error} />}
      {output.hasEarlier && <EarlierLines output={output} />}
      <div
        ref={view}
        class={wrap ? 'log wrap' : 'log'}
        role="log"
        aria-live="off"
        aria-label={source}
        tabIndex={0}
        onScroll={onScroll}
      >
        {blocks.map(([key, text]) => (
          <pre key={key}>{text}</pre>
        ))}
        {blocks.length === 0 && output.error === null && <p>{nothing}</p>}
        {output.state === 'ended' && ending && <p>{ending}</p>}
      </div>
    </Card>
  );
}

function EarlierLines({ output: { lines, pending, loadEarlier } }: { output: TaskOutputState }) {
  return (
    <div class="problem" role="status">
      <Notice tone="quiet">
        Earlier lines are left out. The log and its filter cover{' '}
        {plural(lines.length + pending.length, 'line')}.{' '}
        {loadEarlier === null ? (
          <>
            For all, use <code>tepui logs</code>.
          </>
        ) : (
          <button class="text-button" onClick={loadEarlier}>
            Load earlier lines
          </button>
        )}
      </Notice>
    </div>
  );
}

function blocksOf(
  { lines, pending, dropped }: TaskOutputState,
  filter: string,
): [key: number, text: string][] {
  const blocks = new Map<number, string>();
  for (const [i, line] of [...lines, ...pending].entries()) {
    if (filter !== '' && !matches(filter, line)) continue;
    const key = Math.floor((dropped + i) / BLOCK_LINES);
    blocks.set(key, `${blocks.get(key) ?? ''}${line}\n`);
  }
  return [...blocks];
}
