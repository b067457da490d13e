/** Adds hints to the schema's errors. For an unknown key, it names the key that was probably meant instead of listing all. */
import { editDistance } from '../../../base/primitives/index.js';
import {
  Unquoted,
  childOf,
  definedKeys,
  isRecord,
  type Problem,
  type Shape,
} from '../../../base/documents/index.js';
import { shapeOfKind, type Spec } from '../../spec/index.js';

/** For each key of a spec, its names in Compose, Kubernetes, Nomad and Marathon, in lower case and without separators. */
const OTHER_NAMES: Readonly<Record<string, string>> = {
  instances: 'replicas count scale',
  count: 'instances replicas',
  command: 'cmd entrypoint exec run test',
  env: 'environment',
  envFile: 'envfiles environmentfile envfrom dotenv',
  workingDir: 'workdir workingdirectory cwd chdir',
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
  stopSignal: 'killsignal',
  readOnlyRoot: 'readonly readonlyrootfs readonlyrootfilesystem',
  extraHosts: 'addhost hostaliases',
  ulimits: 'ulimit rlimits',
  failures: 'retries',
  grace: 'startperiod',
  name: 'id service job',
};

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
  if (isTop && kind === 'job' && definedKeys(childOf(shapeOfKind(kind), 'gang')).includes(key))
    return `write it under gang, as in \`gang: {${key}: …}\``;
  const otherKind = kind === 'job' ? 'service' : 'job';
  if (isTop && definedKeys(shapeOfKind(otherKind)).includes(key))
    return kind === 'job' ? 'only services have it' : 'only jobs have it, so add `kind: job`';
  const near = (limit: number) => known.find((one) => editDistance(letters, one.toLowerCase()) <= limit);
  const close = near(1) ?? (letters.length > 4 ? near(2) : undefined);
  if (close !== undefined) return `did you mean ${close}?`;
  return isTop && !key.includes('.') ? 'docs/reference/spec.md lists the keys' : undefined;
}

/** Returns the hint for Compose's `restart: always` or Kubernetes's `restartPolicy: Never` in a spec. */
function restartHint(policy: unknown, kind: Spec['kind']): string {
  if (kind === 'job')
    return 'a job is not restarted. Write `retries: 3` to repeat a failed task, or remove `kind: job` to keep it running';
  const word = policy instanceof Unquoted ? policy.text : String(policy);
  return /^(?:always|unless-stopped|any|true|yes)$/i.test(word)
    ? 'a service is always restarted, so remove this line. Here `restart` only sets the back-off, as in `restart: {delay: 5s}`'
    : 'a service is always restarted. For work that ends, write `kind: job` in place of this line, and `retries: 3` to repeat it after a failure';
}

export function withHint(problem: Problem, kind: Spec['kind'], content: Record<string, unknown>): Problem {
  const [top = '', ...below] = problem.at ?? problem.path;
  if (
    below.length === 0 &&
    /^restart(?:_?policy)?$/i.test(String(top)) &&
    (kind === 'job' || !isRecord(content[top]))
  )
    return { path: [top], text: restartHint(content[top], kind) };
  if (top === 'volumes' && below.length === 1 && problem.found === 'text')
    return {
      ...problem,
      text: 'must be a section such as {path: data, size: 10G}. Write SOURCE:PATH under `mounts`',
    };
  const isNoSection = below.length === 0 && (problem.found === 'text' || problem.found === 'other-type');
  if (isNoSection && top === 'lookups') return { ...problem, text: `${problem.text}, such as {db: shop/db}` };
  if (isNoSection && top === 'onChange')
    return { ...problem, text: `${problem.text}, such as {lookups: signal, secrets: restart}` };
  if (problem.path.at(-2) === 'envTemplates' && problem.found === 'section')
    return { ...problem, text: 'begins with {, so it must be in quotes' };
  const isShare = top === 'update' && (below[0] === 'minHealthy' || below[0] === 'maxSurge');
  if (isShare && problem.found === 'too-big')
    return { ...problem, text: `${problem.text}. For a number of instances, use ${below[0]}Count` };
  if (problem.found === 'no-value')
    return { ...problem, text: `has no value. Empty text, and text that begins with #, must be in quotes` };
  const key = problem.at?.at(-1);
  if (typeof key !== 'string') return problem;
  const known = definedKeys(problem.path.reduce<Shape | undefined>(childOf, shapeOfKind(kind)));
  const hint = hintFor(key, known, kind, problem.path.length === 0);
  return hint === undefined
    ? problem
    : { ...problem, text: `unknown key ${JSON.stringify(key.slice(0, 60))}: ${hint}` };
}
