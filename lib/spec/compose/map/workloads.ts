/** Decides for each service of the project what it becomes, and how many of it run. */
import type { Project, Service } from '../load/index.js';
import { Draft } from './draft.js';
import type { Workload } from './frame.js';
import { asLabel } from './names.js';
import { overrideValue, overridesFor, overridesIn } from './overrides.js';

const HOST_IN_WORD = /(?:\/\/|@)([\w.-]+)|^([\w.-]+):\d/g;

export function workloadsOf(project: Project, group: string): Map<string, Workload> {
  const conditions = new Map<string, Set<string>>();
  for (const { depends_on: dependencies = {} } of Object.values(project.services))
    for (const [key, { condition }] of Object.entries(dependencies))
      conditions.set(key, (conditions.get(key) ?? new Set<string>()).add(condition));
  const called = new Set(Object.values(project.services).flatMap(hostsNamedBy));
  const workloads = Object.keys(project.services)
    .sort()
    .map((key): Workload => {
      const service = project.services[key]!;
      const kind = kindOf(service, conditions.get(key) ?? new Set(), called.has(key));
      const overrides = overridesFor(project, service, kind);
      const name = `${group}/${asLabel(key)}`;
      const instances = instancesOf(service, overrideValue(overrides, kind, 'instances'));
      return { key, at: ['services', key], service, kind, name, instances, overrides, draft: new Draft() };
    });
  return new Map(workloads.map((one) => [one.key, one]));
}

/** Most files leave `restart` out for programs that never end, so only a written `no` counts. */
export function isNeverRestarted({ restart, deploy }: Service): boolean {
  const condition = deploy?.restart_policy?.condition;
  return condition === undefined ? restart === 'no' : condition === 'none';
}

/** The names that it uses as hosts: in `redis://cache`, `user@db`, `db:5432` or `DB_HOST=db`. */
function hostsNamedBy({ environment = {}, command = [] }: Service): string[] {
  const variables = Object.entries(environment);
  const words = [...variables.map(([, value]) => value ?? ''), ...command].flatMap((text) =>
    text.split(/[\s,;=]/),
  );
  return [
    ...variables.flatMap(([name, value]) => (/HOST|SERVER|ADDR/i.test(name) ? (value ?? []) : [])),
    ...words.flatMap((word) => [...word.matchAll(HOST_IN_WORD)].map(([, after, first]) => after ?? first!)),
  ];
}

/** `awaited` has the conditions with which other services depend on it. `isCalled`: one of them uses its name. */
function kindOf(service: Service, awaited: ReadonlySet<string>, isCalled: boolean): Workload['kind'] {
  const own = overridesIn(service);
  const written = overrideValue(own, 'job', 'kind');
  if (written === 'job' || written === 'service') return written;
  if (['schedule', 'parents', 'manual'].some((key) => key in own)) return 'job';
  if (awaited.has('service_completed_successfully') || service.deploy?.mode?.endsWith('-job')) return 'job';
  const {
    ports = [],
    expose = [],
    healthcheck,
    deploy,
    command,
    entrypoint,
    build,
    depends_on = {},
  } = service;
  const isChecked = healthcheck?.test !== undefined && healthcheck.test[0] !== 'NONE';
  const serves = awaited.size + ports.length + expose.length > 0 || isChecked || deploy?.mode === 'global';
  // An image that runs as it comes, and needs nothing, is a server such as `redis`.
  const hasWork = (command ?? entrypoint ?? build ?? Object.keys(depends_on)[0]) !== undefined;
  return isNeverRestarted(service) && !serves && !isCalled && hasWork ? 'job' : 'service';
}

function instancesOf({ deploy, scale }: Service, override: unknown): Workload['instances'] {
  if (typeof override === 'number' || override === 'per-agent') return override;
  return deploy?.mode === 'global' ? 'per-agent' : (deploy?.replicas ?? scale ?? 1);
}
