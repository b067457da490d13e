import { toneOf } from '../../components/basics.js';
import { Figure } from '../../components/figure.js';
import { Link } from '../../components/link.js';
import { Card, Loaded, Page, Problem } from '../../components/page.js';
import { Table } from '../../components/table.js';
import { Timeline } from '../../components/timeline.js';
import { megabytes, number, percent, plural } from '../../data/format.js';
import type { api } from '../../data/http.js';
import { useCan } from '../../data/identity.js';
import { useQuorum } from '../../data/masters.js';
import { isInfrastructure, useProjects } from '../../data/projects.js';
import { useQuery } from '../../data/query.js';
import { withQuery } from '../../shell/router.js';
import { AGENT_COLUMNS, NO_AGENTS } from '../agents/agents.js';
import { FindingsCard } from '../doctor.js';
import { ProjectCards } from '../projects/projects.js';
import { Incidents } from './incidents.js';
import { QuorumCard, QuorumLink, needsAttention } from './quorum.js';

const RECENT_EVENTS = 9;
const MOST_PROJECTS = 12;
const MOST_HOSTS = 8;

export function OverviewPage() {
  const can = useCan();
  const quorum = useQuorum();
  const totals = useQuery('Views/GetTotals', {}, { everyMs: 2500 });
  const { data: projects, error } = useProjects();
  const mastersLead =
    quorum !== null && (needsAttention(quorum) || projects?.every((one) => isInfrastructure(one)) === true);
  return (
    <Page title="Overview" actions={quorum && !mastersLead && <QuorumLink quorum={quorum} />}>
      {mastersLead && <QuorumCard quorum={quorum} />}
      {projects === null && error !== null && <Problem error={error} />}
      {projects !== null && projects.length > 0 && <ProjectCards projects={projects} most={MOST_PROJECTS} />}
      <div class="columns">
        <Incidents />
        {can('doctor.read') && <FindingsCard />}
      </div>
      {can('agent.read') && <Hosts />}
      <Loaded query={totals}>
        {(data) => data.capacity && data.history.length > 0 && <Figures totals={data} />}
      </Loaded>
      <div class="columns">
        <div class="content">{totals.data && <Counts totals={totals.data} />}</div>
        <Timeline
          title="Recent events"
          of={{ limit: RECENT_EVENTS, notable: true }}
          aside={<a href="#/events">All events</a>}
        />
      </div>
    </Page>
  );
}

function Hosts() {
  const query = useQuery('Views/QueryAgents', { page: { limit: MOST_HOSTS } });
  const total = query.data?.page?.total ?? 0;
  const columns = AGENT_COLUMNS.filter(({ title }) => title !== 'Release');
  return (
    <Card
      flush
      title="Hosts"
      aside={total > MOST_HOSTS && <a href="#/agents">All {plural(total, 'agent')}</a>}
    >
      <Loaded query={query}>
        {({ items }) => (
          <Table label="Hosts" columns={columns} rows={items} keyOf={({ id }) => id} empty={NO_AGENTS} />
        )}
      </Loaded>
    </Card>
  );
}

function Figures({ totals: { capacity, allocated, history, agents } }: { totals: api.Totals }) {
  const series = (name: 'cpus' | 'mem_mb' | 'tasks') =>
    history.map((sample) => [sample.time_ms, sample[name]] as const);
  // The last sample is of this moment, and too close to the one before it for a rate.
  const writes = history.slice(1, -1).map(({ time_ms: ms, revision }, i) => {
    const before = history[i]!;
    return [ms, (Math.max(0, revision - before.revision) * 1000) / Math.max(1, ms - before.time_ms)] as const;
  });
  const hasUnreachable = agents.some(({ state, count }) => state === 'unreachable' && count > 0);
  const resource = (title: string, name: 'cpus' | 'mem_mb', format: (value: number) => string) => {
    const [used, total] = [allocated![name], capacity![name]];
    const share = total === 0 ? 'no capacity' : `of ${format(total)} · ${percent(used / total)}`;
    // The chart counts what is allocated on unreachable agents, and the totals do not.
    const away = history.at(-1)![name] - used;
    const detail = hasUnreachable && away >= 0.01 ? `${share}, and ${format(away)} unreachable` : share;
    return (
      <Figure label={title} value={used} detail={detail} points={series(name)} format={format} top={total} />
    );
  };
  const whole = (value: number): string => number(Math.round(value));
  return (
    <div class="figures">
      {resource('CPUs allocated', 'cpus', number)}
      {resource('Memory allocated', 'mem_mb', megabytes)}
      <Figure label="Active tasks" points={series('tasks')} format={whole} />
      <Figure label="Writes" detail="per second" points={writes} format={whole} />
    </div>
  );
}

function Counts({ totals: { agents, tasks, capacity } }: { totals: api.Totals }) {
  return (
    <>
      {capacity && (
        <Card title="Agents">
          <Breakdown
            counts={agents}
            order={[
              'ready',
              'draining',
              'drained',
              'shutting-down',
              'deactivated',
              'unhealthy',
              'disconnected',
              'unreachable',
            ]}
            to={(q) => withQuery('#/agents', { q })}
          />
        </Card>
      )}
      <Card title="Tasks">
        <Breakdown
          counts={tasks}
          order={['running', 'starting', 'unreachable', 'failed', 'killed', 'finished']}
          to={(show) => withQuery('#/tasks', { show })}
        />
      </Card>
    </>
  );
}

/** The first state is listed even if nothing is in it. */
function Breakdown({
  counts,
  order,
  to,
}: {
  counts: readonly api.StateCount[];
  order: readonly string[];
  to: (state: string) => string;
}) {
  const parts = order
    .map((state) => ({ state, count: counts.find((one) => one.state === state)?.count ?? 0 }))
    .filter(({ count }, i) => count > 0 || i === 0);
  return (
    <>
      <div class="strata" aria-hidden="true">
        {parts.map(
          ({ state, count }) => count > 0 && <span class={toneOf(state)} style={{ flexGrow: count }} />,
        )}
      </div>
      <ul class="legend">
        {parts.map(({ state, count }) => (
          <li class={toneOf(state)}>
            <Link to={to(state)}>
              <strong>{number(count)}</strong> {state}
            </Link>
          </li>
        ))}
      </ul>
    </>
  );
}
