import { Facts, Tags } from '../../components/basics.js';
import { Card } from '../../components/page.js';
import { Usage } from '../../components/usage.js';
import { call } from '../../data/connection.js';
import { megabytes, number } from '../../data/format.js';
import type { api } from '../../data/http.js';
import { useCan } from '../../data/identity.js';
import { ONCE, useLoad } from '../../data/query.js';
import { ORCHESTRATOR } from '../../shell/links.js';

/** The browser asks each agent by itself. */
const MOST_AGENTS = 4;

interface Container {
  readonly image?: string;
  readonly cpus: number;
  readonly mem: number;
  readonly limits?: { readonly cpus?: number | 'unlimited'; readonly mem?: number | 'unlimited' };
}

function useAgents(ids: readonly string[]): readonly api.AgentRow[] {
  const load = (signal: AbortSignal) =>
    Promise.all(ids.map((id) => call('Views/QueryAgents', { agent_id: id }, signal)));
  return useLoad(ids.join(), load, ONCE).data?.flatMap(({ items }) => items) ?? [];
}

/** What the service runs, what it has reserved, and what it uses now. */
export function ServiceSummary({
  service: { name, spec_json: json, instances },
}: {
  service: api.ServiceStatus;
}) {
  const can = useCan();
  const spec = JSON.parse(json) as Container & { readonly sidecars?: readonly Container[] };
  const containers = [spec, ...(spec.sidecars ?? [])];
  const images = containers.flatMap(({ image }) => image ?? []);
  const reserved = (key: 'cpus' | 'mem'): number => containers.reduce((sum, one) => sum + one[key], 0);
  const running = instances.filter(({ state }) => state === 'running');
  const agents = [...new Set(running.map(({ agent_id: id }) => id))].sort().slice(0, MOST_AGENTS);
  const hosts = useAgents(can('agent.read') ? agents : []);
  const describeLimit = (key: 'cpus' | 'mem', format: (value: number) => string): string => {
    const limits = containers.map((one) => one.limits?.[key] ?? one[key]);
    const most = limits.reduce<number>((sum, one) => sum + (one === 'unlimited' ? Infinity : one), 0);
    if (most === Infinity) return ', no limit';
    const lax = hosts.filter(({ not_enforced: names }) => names.includes(key));
    if (lax.length > 0) return `; no limit is enforced on ${lax.map((agent) => agent.name).join(', ')}`;
    if (most > reserved(key)) return `, up to ${format(most)}`;
    // An agent that enforces limits may still let a task without `limits.cpus` use idle CPUs.
    const isLimit = key === 'mem' || containers.every((one) => one.limits?.cpus !== undefined);
    return isLimit && hosts.length > 0 ? ', which is also its limit' : '';
  };
  const describe = (key: 'cpus' | 'mem', format: (value: number) => string): string =>
    `${format(reserved(key))} reserved for each instance${describeLimit(key, format)}`;
  const measured = running.filter(({ agent_id: id }) => agents.includes(id));
  const ids = new Set(measured.flatMap(({ id, task_ids: tasks }) => [id, ...tasks]));
  return (
    <>
      <Card title="Details">
        <Facts
          wide
          of={[
            ['Image', images.length > 0 ? <Tags of={images} /> : 'None: the command runs on the host'],
            ['CPUs', describe('cpus', number)],
            ['Memory', describe('mem', megabytes)],
          ]}
        />
      </Card>
      {measured.length > 0 && can('task.read') && (
        <Usage
          agentIds={agents}
          past={measured.length < running.length ? null : { kind: 'service', name }}
          wanted={(framework, id) => framework === ORCHESTRATOR && ids.has(id)}
          limit={{ cpus: measured.length * reserved('cpus'), mem_mb: measured.length * reserved('mem') }}
          limitName={
            measured.length < running.length
              ? `reserved, in ${measured.length} of ${running.length} instances`
              : 'reserved'
          }
        />
      )}
    </>
  );
}
