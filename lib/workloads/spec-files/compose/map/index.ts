/** Maps a Compose project to specs. The mapping is pure, apart from the files that it reads through `ProjectFiles`. */
import { TepuiError } from '../../../../base/primitives/index.js';
import type { KeyPath, Problem } from '../../../../base/documents/index.js';
import type { LoadedProject } from '../load/index.js';
import { mapBuilds } from './build.js';
import { checkKeys } from './check-keys.js';
import { mapContainer } from './container.js';
import { mapDependencies } from './dependencies.js';
import { mapDeploy } from './deploy.js';
import { mapDockerWays } from './docker-ways.js';
import {
  noNeeds,
  type ComposeAnswers,
  type ComposeFrame,
  type ComposeNeeds,
  type ComposeWorkload,
} from './frame.js';
import { mapLabels } from './labels.js';
import { mapLifecycle } from './lifecycle.js';
import { asLabel } from './names.js';
import { mapNetworks } from './networks.js';
import { checkOverrides, overrideOrigin, withOverrides } from './overrides.js';
import { mapPorts } from './ports.js';
import { mapProcess } from './process.js';
import { fitToMemory, mapResources } from './resources.js';
import { checkEmptyGuards, withResolvedRoutes } from './routes.js';
import { clusterSecretName, mapSecrets } from './secrets.js';
import { mapSharedNetworks } from './shared-network.js';
import { explainTraefikLabels } from './traefik.js';
import { mapTuning } from './tuning.js';
import { mapHostData } from './volumes/host-data.js';
import { mapVolumes } from './volumes/index.js';
import { workloadsOf } from './workloads.js';

export type * from './frame.js';

/** The default role of all projects. It is a named role, because volumes cannot be reserved for `*`. */
export const DEFAULT_ROLE = 'services';

export interface MappedWorkload {
  readonly at: KeyPath;
  /** The spec in the form that a spec file would have. It is not validated yet. */
  readonly content: Record<string, unknown>;
  /** Returns the key of the Compose project that a key of the spec comes from. */
  readonly originOf: (key: KeyPath) => KeyPath;
}

export interface MappedProject {
  readonly group: string;
  readonly workloads: readonly MappedWorkload[];
  /** The cluster names of the workloads that have no `x-tepui.role`. */
  readonly roleless: readonly string[];
  /** The names that the services of inactive profiles would have. */
  readonly inactive: readonly string[];
  readonly needs: ComposeNeeds;
  readonly notes: readonly string[];
  /** The errors and warnings, whose paths are keys of the Compose project. */
  readonly errors: readonly Problem[];
  readonly warnings: readonly Problem[];
}

function each(pass: (frame: ComposeFrame, workload: ComposeWorkload) => void): (frame: ComposeFrame) => void {
  return (frame) => frame.workloads.forEach((workload) => pass(frame, workload));
}

/** The passes of the mapper, in order. A pass may read and change what earlier passes have drafted. */
const PASSES: readonly ((frame: ComposeFrame) => void)[] = [
  checkKeys,
  checkOverrides,
  mapIdentities,
  mapNetworks,
  ...[mapProcess, mapLabels, mapContainer, mapResources, mapLifecycle, mapDeploy].map(each),
  mapDependencies,
  mapSecrets,
  checkEmptyGuards,
  each(mapTuning),
  mapBuilds,
  mapPorts,
  mapVolumes,
  mapHostData,
  mapSharedNetworks,
  explainTraefikLabels,
  each(fitToMemory),
  each(mapDockerWays),
];

function mapIdentities(frame: ComposeFrame): void {
  const keys = new Map<string, string>();
  for (const { key, name, at, draft } of frame.workloads.values()) {
    if (keys.has(name))
      frame.error(at, `this and ${keys.get(name)} would both be ${name} in the cluster. Rename one`);
    keys.set(name, key);
    draft.set('name', name, at);
    draft.set('role', frame.answers.role ?? DEFAULT_ROLE, at);
  }
}

export function mapProject(loaded: LoadedProject, answers: ComposeAnswers = {}): MappedProject {
  const mapped = runPasses(loaded, answers);
  const isAboutPwd = ({ path }: Problem): boolean =>
    loaded.startsWithPwd(path) || loaded.startsWithPwd([...path, 'source']);
  if (answers.deployed !== undefined || !mapped.errors.some(isAboutPwd)) return mapped;
  // The cluster has not been asked yet, so a `${PWD}` bind that fails as a local path may be deployed as a path on the
  // agent. Assume that it is, and warn.
  const assumed = runPasses(loaded, { ...answers, pwdIsOnAgent: true });
  const doubts = mapped.errors.filter(isAboutPwd).map(({ path }) => ({
    path,
    text: 'cannot be used from this computer, so `tepui apply` accepts it only if it is already deployed',
  }));
  return { ...assumed, warnings: [...assumed.warnings.filter((one) => !isAboutPwd(one)), ...doubts] };
}

function runPasses(loaded: LoadedProject, answers: ComposeAnswers): MappedProject {
  const { project } = loaded;
  const group = asLabel(project.name);
  const errors: Problem[] = [];
  const warnings: Problem[] = [];
  const frame: ComposeFrame = {
    loaded,
    project,
    group,
    workloads: workloadsOf(project, group, answers),
    extras: [],
    answers,
    needs: noNeeds(),
    notes: [],
    error: (path, text) => void errors.push({ path, text }),
    warn: (path, text) => void warnings.push({ path, text }),
    attempt(path, action) {
      try {
        return action();
      } catch (error) {
        if (!(error instanceof TepuiError)) throw error;
        return void errors.push({ path, text: error.message });
      }
    },
  };
  for (const pass of PASSES) pass(frame);
  const workloads = [...frame.workloads.values()].map((one): MappedWorkload => {
    const { at, kind, name, draft, overrides } = one;
    const keys = withResolvedRoutes(withOverrides(draft.values, overrides), (key) =>
      clusterSecretName(frame, key),
    );
    return {
      at,
      content: { ...keys, kind, name },
      originOf: (key) => overrideOrigin(frame, one, key) ?? draft.originOf(key) ?? at,
    };
  });
  workloads.push(...frame.extras.map(({ at, content }) => ({ at, content, originOf: () => at })));
  const roleless = [...frame.workloads.values()].flatMap((one) =>
    one.overrides['role'] === undefined ? one.name : [],
  );
  const inactive = loaded.inactiveServices.map((key) => `${group}/${asLabel(key)}`);
  return { group, workloads, roleless, inactive, needs: frame.needs, notes: frame.notes, errors, warnings };
}
