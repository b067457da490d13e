/** Decides whether each service of the project becomes a service or a job, and how many instances it has. */
import type { ComposeProject, ComposeService } from '../load/index.js';
import { SpecDraft } from './draft.js';
import type { ComposeAnswers, ComposeWorkload } from './frame.js';
import { asLabel } from './names.js';
import { overrideValue, overridesFor, overridesIn } from './overrides.js';

const HOST_IN_WORD = /(?:\/\/|@)([\w.-]+)|^([\w.-]+):\d/g;
const WORKER_NAME =
  /^(?!(?:init|setup|create|build|migrate|test)[_.-])(?:.*[_.-])?(?:worker|celery|beat|sidekiq|scheduler|consumer|watcher)\d*$/i;

export function workloadsOf(
  project: ComposeProject,
  group: string,
  { deployed }: ComposeAnswers,
): Map<string, ComposeWorkload> {
  const conditions = new Map<string, Set<string>>();
  for (const { depends_on: dependencies = {} } of Object.values(project.services))
    for (const [key, { condition }] of Object.entries(dependencies))
      conditions.set(key, (conditions.get(key) ?? new Set<string>()).add(condition));
  const called = new Set(Object.values(project.services).flatMap(hostsNamedBy));
  const all = Object.values(project.services);
  const restartsNothing = all.every(isNeverRestarted) && all.some(({ ports = [] }) => ports.length > 0);
  const workloads = Object.keys(project.services)
    .sort()
    .map((key): ComposeWorkload => {
      const service = project.services[key]!;
      const name = `${group}/${asLabel(key)}`;
      const keepsRunning =
        looksLikeWorker(key, service, restartsNothing) && deployed?.get(name)?.kind !== 'job';
      const kind = kindOf(service, conditions.get(key) ?? new Set(), called.has(key) || keepsRunning);
      const overrides = overridesFor(project, service, kind);
      const instances = instancesOf(service, overrideValue(overrides, kind, 'instances'));
      return {
        key,
        at: ['services', key],
        service,
        kind,
        name,
        instances,
        overrides,
        draft: new SpecDraft(),
      };
    });
  return new Map(workloads.map((one) => [one.key, one]));
}

/**
 * Returns whether the file explicitly turns restarts off. An absent `restart` does not count, since most files leave it
 * out even for servers.
 */
export function isNeverRestarted({ restart, deploy }: ComposeService): boolean {
  const condition = deploy?.restart_policy?.condition;
  return condition === undefined ? restart === 'no' : condition === 'none';
}

/**
 * Returns whether a service looks like a worker that keeps running, by its name or a `--watch` flag. If all services
 * have `restart: "no"` (`restartsNothing`), a stop signal or grace period counts as a sign too.
 */
function looksLikeWorker(key: string, service: ComposeService, restartsNothing: boolean): boolean {
  const expectsStop = (service.stop_grace_period ?? service.stop_signal) !== undefined;
  return (
    WORKER_NAME.test(key) || service.command?.includes('--watch') === true || (restartsNothing && expectsStop)
  );
}

/** Returns the names that a service uses as hosts, as in `redis://cache`, `user@db`, `db:5432` or `DB_HOST=db`. */
function hostsNamedBy({ environment = {}, command = [] }: ComposeService): string[] {
  const variables = Object.entries(environment);
  const words = [...variables.map(([, value]) => value ?? ''), ...command].flatMap((text) =>
    text.split(/[\s,;=]/),
  );
  return [
    ...variables.flatMap(([name, value]) => (/HOST|SERVER|ADDR/i.test(name) ? (value ?? []) : [])),
    ...words.flatMap((word) => [...word.matchAll(HOST_IN_WORD)].map(([, after, first]) => after ?? first!)),
  ];
}

/**
 * Decides whether a Compose service becomes a service or a job. `awaited` has the conditions with which others depend
 * on it. `looksLasting` is true if another service connects to it by name, or if it looks like a worker.
 */
function kindOf(
  service: ComposeService,
  awaited: ReadonlySet<string>,
  looksLasting: boolean,
): ComposeWorkload['kind'] {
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
  // An unchanged image without a command or dependencies is taken for a server, such as `redis`.
  const hasWork = (command ?? entrypoint ?? build ?? Object.keys(depends_on)[0]) !== undefined;
  return isNeverRestarted(service) && !serves && !looksLasting && hasWork ? 'job' : 'service';
}

function instancesOf({ deploy, scale }: ComposeService, override: unknown): ComposeWorkload['instances'] {
  if (typeof override === 'number' || override === 'per-agent') return override;
  return deploy?.mode === 'global' ? 'per-agent' : (deploy?.replicas ?? scale ?? 1);
}
