/** Takes a Compose project through its steps. */
import {
  composeSpecs,
  type ComposeAnswers,
  type ComposeSpecs,
} from '../../../workloads/spec-files/read/index.js';
import type { FirstImport } from '../volumes/first-import.js';
import type { LocalEdit } from '../volumes/local-edits.js';
import { deployedStep } from './deployed.js';
import { hostDataStep } from './host-data.js';
import { hostPortStep } from './host-ports.js';
import { findImageVolumes, imageVolumeStep } from './image-volumes.js';
import { imageStep } from './images.js';
import { otherProjectStep } from './other-projects.js';
import { roleStep } from './role.js';
import { secretStep } from './secrets.js';
import type { ComposeAction, ComposeStep, StepRun } from './steps.js';
import { supportStep } from './support.js';
import { takenPortStep } from './taken-ports.js';
import { uploadStep } from './uploads.js';
import { existingVolumeStep, importStep } from './volumes.js';

/** Actions are performed in this order too, so what is most likely to fail comes first. */
const STEPS: readonly ComposeStep[] = [
  supportStep,
  deployedStep,
  roleStep,
  otherProjectStep,
  hostDataStep,
  hostPortStep,
  takenPortStep,
  imageStep,
  secretStep,
  imageVolumeStep,
  existingVolumeStep,
  importStep,
  uploadStep,
];

export interface Prepared {
  readonly project: ComposeSpecs;
  readonly actions: readonly ComposeAction[];
  readonly warnings: readonly string[];
  readonly notes: readonly string[];
  readonly imports: readonly FirstImport[];
  readonly edits: readonly LocalEdit[];
}

export function answered(project: ComposeSpecs, answers: ComposeAnswers | undefined): ComposeSpecs {
  return answers === undefined ? project : composeSpecs(project.source, { ...project.answers, ...answers });
}

/** Changes nothing. */
export async function prepare(run: StepRun): Promise<Prepared> {
  let { project } = run;
  const actions: ComposeAction[] = [];
  const warnings: string[] = [];
  const notes: string[] = [];
  const imports: FirstImport[] = [];
  const edits: LocalEdit[] = [];
  for (const step of STEPS) {
    const found = await step({ ...run, project });
    project = answered(project, found.answers);
    actions.push(...(found.actions ?? []));
    warnings.push(...(found.warnings ?? []));
    notes.push(...(found.notes ?? []));
    imports.push(...(found.imports ?? []));
    edits.push(...(found.edits ?? []));
  }
  return {
    project,
    actions,
    warnings: [...project.warnings, ...warnings],
    notes: [...project.notes, ...notes],
    imports,
    edits,
  };
}

/** Resolves with the project as it is to be sent. */
export async function perform(
  prepared: Prepared,
  announce: (action: ComposeAction) => void,
): Promise<ComposeSpecs> {
  let { project } = prepared;
  for (const action of prepared.actions) {
    announce(action);
    project = answered(project, await action.perform());
  }
  return project;
}

/** An image that `perform` has built could not be inspected before. */
export async function withBuiltVolumes(run: StepRun): Promise<Pick<Prepared, 'project' | 'notes'>> {
  if (run.context.flags.build !== true) return { project: run.project, notes: [] };
  const { answers, notes = [] } = await findImageVolumes(run);
  const project = answered(run.project, answers);
  return { project, notes: [...project.notes, ...notes] };
}
