/** From a Compose project to specs. Pure, apart from the files that it reads through the project's port. */
import { TepuiError } from '../../../base/index.js';
import type { KeyPath, Problem } from '../../../documents/index.js';
import type { LoadedProject } from '../load/index.js';
import { mapBuilds } from './build.js';
import { noNeeds, type Answers, type Frame, type Needs, type Workload } from './frame.js';
import { asLabel } from './names.js';
import { checkOverrides, overlaid, overrideOrigin } from './overrides.js';
import { mapPorts } from './ports.js';
import { mapProcess } from './process.js';
import { mapVolumes } from './volumes/index.js';
import { workloadsOf } from './workloads.js';

export type * from './frame.js';

/** One role for all, and one for which volumes can be reserved. */
export const DEFAULT_ROLE = 'services';

export interface MappedWorkload {
  readonly at: KeyPath;
  /** A spec as a file would have it. It is not validated. */
  readonly content: Record<string, unknown>;
  /** The key of the project that a key of the spec comes from. */
  readonly originOf: (key: KeyPath) => KeyPath;
}

export interface Mapped {
  readonly group: string;
  readonly workloads: readonly MappedWorkload[];
  readonly needs: Needs;
  /** By keys of the project. */
  readonly errors: readonly Problem[];
  readonly warnings: readonly Problem[];
}

function each(pass: (frame: Frame, workload: Workload) => void): (frame: Frame) => void {
  return (frame) => frame.workloads.forEach((workload) => pass(frame, workload));
}

/** A pass may read and change what earlier ones have drafted. */
const PASSES: readonly ((frame: Frame) => void)[] = [
  checkOverrides,
  each(mapIdentity),
  each(mapProcess),
  mapBuilds,
  mapPorts,
  mapVolumes,
];

function mapIdentity(frame: Frame, { name, at, kind, instances, draft }: Workload): void {
  draft.set('name', name, at);
  draft.set('role', frame.answers.role ?? DEFAULT_ROLE, at);
  if (kind === 'service') draft.set('instances', instances, at);
}

export function mapProject(loaded: LoadedProject, answers: Answers = {}): Mapped {
  const { project } = loaded;
  const group = asLabel(project.name);
  const errors: Problem[] = [];
  const warnings: Problem[] = [];
  const frame: Frame = {
    loaded,
    project,
    group,
    workloads: workloadsOf(project, group),
    extras: [],
    answers,
    needs: noNeeds(),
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
    return {
      at,
      content: { ...overlaid(draft.values, overrides), kind, name },
      originOf: (key) => overrideOrigin(frame, one, key) ?? draft.originOf(key) ?? at,
    };
  });
  workloads.push(...frame.extras.map(({ at, content }) => ({ at, content, originOf: () => at })));
  return { group, workloads, needs: frame.needs, errors, warnings };
}
