/** Better answers to unknown keys than a list of fifty known ones. */
import { childOf, definedKeys, type Problem, type Shape } from '../../documents/index.js';
import { shapeOfKind, type Spec } from '../parse.js';

/** What Compose, Kubernetes, Nomad and Marathon call our keys, in lower case and without separators. */
const OTHER_NAMES: Readonly<Record<string, string>> = {
  instances: 'replicas count scale',
  command: 'cmd entrypoint exec run',
  env: 'environment',
  mem: 'memory ram memlimit',
  cpus: 'cpu',
  ports: 'port expose',
  health: 'healthcheck healthchecks check livenessprobe',
  ready: 'readiness readinesschecks readinessprobe',
  dependsOn: 'dependencies',
  parents: 'dependson dependencies',
  sidecars: 'containers',
  uris: 'fetch artifact artifacts',
  files: 'template templates configs',
  schedule: 'cron',
  timeZone: 'tz',
  timeLimit: 'timeout',
  stopGrace: 'stopgraceperiod killtimeout',
  failures: 'retries',
  grace: 'startperiod',
  name: 'id service job',
};

function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 0; i < a.length; i++) {
    const next = [i + 1];
    for (let j = 0; j < b.length; j++)
      next.push(Math.min(row[j + 1]! + 1, next[j]! + 1, row[j]! + Number(a[i] !== b[j])));
    row = next;
  }
  return row[b.length]!;
}

function hintFor(
  key: string,
  known: readonly string[],
  kind: Spec['kind'],
  isTop: boolean,
): string | undefined {
  const letters = key
    .toLowerCase()
    .replaceAll(/[^a-z]/g, '')
    .slice(0, 64);
  const ours = known.find(
    (one) => one.toLowerCase() === letters || OTHER_NAMES[one]?.split(' ').includes(letters),
  );
  if (ours !== undefined) return `write ${ours}`;
  const otherKind = kind === 'job' ? 'service' : 'job';
  if (isTop && definedKeys(shapeOfKind(otherKind)).includes(key))
    return kind === 'job' ? 'only services have it' : 'only jobs have it, so add `kind: job`';
  const near = (limit: number) => known.find((one) => editDistance(letters, one.toLowerCase()) <= limit);
  const close = near(1) ?? (letters.length > 4 ? near(2) : undefined);
  if (close !== undefined) return `did you mean ${close}?`;
  return isTop && !key.includes('.') ? 'docs/reference/spec.md lists the keys' : undefined;
}

export function withHint(problem: Problem, kind: Spec['kind']): Problem {
  const key = problem.at?.at(-1);
  if (typeof key !== 'string') return problem;
  const known = definedKeys(problem.path.reduce<Shape | undefined>(childOf, shapeOfKind(kind)));
  const hint = hintFor(key, known, kind, problem.path.length === 0);
  return hint === undefined
    ? problem
    : { ...problem, text: `unknown key ${JSON.stringify(key.slice(0, 60))}: ${hint}` };
}
