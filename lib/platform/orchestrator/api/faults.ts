// Finds the faults of valid specs that depend on the cluster or on the stored spec. Each fault names its key.
import { UNRESTRICTED } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import { acceptTaskOf, groupTasksOf } from '../../../cluster/master/index.js';
import { add, quantitiesByName, quantityOf, scalars } from '../../../base/resources/index.js';
import { ORCHESTRATOR_ID } from '../../../consensus/state/index.js';
import type { EngineAgent } from '../engine/world.js';
import { demandOf, launchOperation, requestOf } from '../launch/index.js';
import {
  MARATHON_ANNOTATION,
  keyed,
  kindOf,
  launchProblems,
  type Problem,
  type ServiceSpec,
  type Spec,
} from '../../../workloads/spec/index.js';

/** The most resources that are reported as too large, since checking each one scans every agent. */
const MOST_EXCESSES = 20;

const SAMPLE_AGENT: EngineAgent = {
  id: 'agent',
  hostname: 'localhost',
  ip: '127.0.0.1',
  attributes: {},
  region: '',
  zone: '',
  resources: [],
  status: 'connected',
  mode: 'active',
};

/** Returns the faults of a spec, given the stored spec (`before`) and the agents. Each fault has the form `KEY: cause`. */
export function faultsOf(spec: Spec, before: Spec | null, agents: readonly EngineAgent[]): string[] {
  const changes = spec.kind === 'service' && before?.kind === 'service' ? changeFaults(spec, before) : [];
  return [...changes, ...(waitsForAgent(spec) ? [] : sizeProblems(spec, before, agents).map(keyed))];
}

function changeFaults(spec: ServiceSpec, before: ServiceSpec): string[] {
  const remedy = `delete the ${kindOf(before)} first`;
  if (kindOf(spec) !== kindOf(before))
    return [`name: it is that of a ${kindOf(before)}; choose another name, or ${remedy}`];
  if (spec.stateful !== before.stateful) return [`stateful: cannot change; ${remedy}`];
  if (spec.stateful && spec.role !== before.role)
    return [`role: cannot change from ${before.role}, for which the instances are reserved; ${remedy}`];
  return [];
}

/**
 * Whether the spec is a Marathon app or pod. As in Marathon, it waits in the queue if no
 * agent is large enough, instead of being refused.
 */
export function waitsForAgent(spec: Spec): boolean {
  return spec.kind === 'service' && spec.annotations[MARATHON_ANNOTATION] !== undefined;
}

export function sizeWarnings(spec: Spec, agents: readonly EngineAgent[]): Problem[] {
  return (waitsForAgent(spec) ? sizeProblems(spec, null, agents) : []).map(({ path, text }) => ({
    path,
    text: `${text}, so instances wait until a larger agent joins`,
  }));
}

/**
 * Returns a problem for each resource of which the spec needs more than any agent has. There are none in a cluster without agents,
 * or if the stored spec needed as much.
 */
function sizeProblems(spec: Spec, before: Spec | null, agents: readonly EngineAgent[]): Problem[] {
  const needsOf = (one: Spec): Map<string, number> =>
    quantitiesByName(
      add(
        demandOf(one),
        scalars({ disk: one.kind === 'job' ? 0 : one.volumes.reduce((sum, { size }) => sum + size, 0) }),
      ),
    );
  if (agents.length === 0) return [];
  const had = before && needsOf(before);
  const excesses: [name: string, wanted: number][] = [];
  for (const [name, wanted] of needsOf(spec)) {
    if (excesses.length === MOST_EXCESSES) break;
    if (wanted <= (had?.get(name) ?? 0)) continue;
    if (!agents.some(({ resources }) => quantityOf(resources, name) >= wanted)) excesses.push([name, wanted]);
  }
  return excesses.map(([name, wanted]) => {
    const most = agents.reduce((max, { resources }) => Math.max(max, quantityOf(resources, name)), 0);
    const unit = name === 'mem' || name === 'disk' ? ' MB' : '';
    const own = name === 'disk' && spec.disk === 0 ? 'volumes' : name;
    const path = Object.hasOwn(spec.resources, name) ? ['resources', name] : [own];
    return {
      path,
      text: `${wanted / 1000}${unit} is more than any agent has (at most ${most / 1000}${unit})`,
    };
  });
}

/** Returns the faults that the masters' own validation finds in a sample launch of the spec. */
export function launchFaults(spec: Spec): string[] {
  if (kindOf(spec) === 'volume') return [];
  const problems = launchProblems(spec);
  if (problems.length > 0) return problems.map(keyed);
  const ports = (requestOf(spec, UNRESTRICTED).ports ?? []).map((port, i) => port || 65_535 - i);
  const grant = { agent: SAMPLE_AGENT, role: spec.role, ports, take: <T>(wanted: T): T => wanted };
  // Leave out the templates. They were checked when the spec was parsed, and here they would only cost time.
  const plain = {
    ...spec,
    files: [],
    envTemplates: undefined,
    ...(spec.kind === 'service' && {
      sidecars: spec.sidecars.map((one) => ({ ...one, files: [], envTemplates: undefined })),
    }),
  };
  try {
    const { launch, launch_group: group } = launchOperation(plain, grant, {
      id: 'sample',
      allowed: UNRESTRICTED,
    });
    for (const task of launch?.task_infos ?? []) acceptTaskOf(task, ORCHESTRATOR_ID);
    if (group !== undefined) groupTasksOf(group, ORCHESTRATOR_ID);
    return [];
  } catch (error) {
    if (!(error instanceof TepuiError)) throw error;
    return [`${spec.image === undefined ? 'command' : 'image'}: cannot be launched: ${error.message}`];
  }
}
