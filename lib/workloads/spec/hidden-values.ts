// Hides a spec's variables, files and commands from a caller who may not see them. All values are hidden, because a
// stored spec does not say which variables came from an `env_file`.
import type { KeyPath, Problem } from '../../base/documents/index.js';
import { HIDDEN_VALUE, withHiddenLabels } from '../../base/primitives/index.js';
import { withoutKeptVariables } from './chronos/kept-fields.js';
import type { ContainerSpec } from './container.js';
import { hiddenCommandPaths, withHiddenCommands } from './hidden-commands.js';
import { PACKAGE_ANNOTATION, hasHiddenSettings, withHiddenSettings } from './hidden-settings.js';
import { withoutWrittenVariables } from './marathon/written.js';
import type { Spec } from './parse.js';
import { containerPath, containersOf } from './views.js';

/**
 * The placeholders for a bundle's data and an upload's id. The id is hidden because any task could fetch the upload
 * with it.
 */
const HIDDEN_DATA = 'hidden==';
const HIDDEN_UPLOAD = '0'.repeat(32);

function hiddenEach(values: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.keys(values).map((name) => [name, HIDDEN_VALUE]));
}

function hiddenProcess<Process extends Omit<ContainerSpec, 'name'>>(one: Process): Process {
  return {
    ...one,
    env: hiddenEach(one.env),
    ...(one.envTemplates && { envTemplates: hiddenEach(one.envTemplates) }),
    files: one.files.map((file) => ({ ...file, content: HIDDEN_VALUE })),
  };
}

export function withHiddenValues(stored: Spec): Spec {
  const [labels, annotations] = [withHiddenLabels(stored.labels), withHiddenLabels(stored.annotations)];
  const spec = { ...withHiddenCommands(stored), labels, annotations };
  const bundle = spec.bundle && { bundle: { sha256: spec.bundle.sha256, data: HIDDEN_DATA } };
  const upload = spec.upload !== undefined && { upload: HIDDEN_UPLOAD };
  if (spec.kind === 'job') return { ...hiddenProcess(withoutKeptVariables(spec)), ...bundle, ...upload };
  const sidecars = spec.sidecars.map(hiddenProcess);
  const service = hiddenProcess(withoutWrittenVariables(spec));
  return { ...service, ...bundle, ...upload, sidecars, annotations: withHiddenSettings(service.annotations) };
}

/** Refuses the placeholders of hidden values, so that a spec which was read with them cannot be applied. */
export function hiddenValueRefusals(spec: Spec): Problem[] {
  const paths = containersOf(spec).flatMap((one, i): KeyPath[] => [
    ...(['env', 'envTemplates'] as const).flatMap((key) =>
      Object.entries(one[key] ?? {}).flatMap(([name, value]) =>
        value === HIDDEN_VALUE ? [[...containerPath(i), key, name]] : [],
      ),
    ),
    ...one.files.flatMap(({ content }, n) =>
      content === HIDDEN_VALUE ? [[...containerPath(i), 'files', n, 'content']] : [],
    ),
  ]);
  paths.push(...hiddenCommandPaths(spec));
  for (const key of ['labels', 'annotations'] as const)
    for (const [name, value] of Object.entries(spec[key]))
      if (value === HIDDEN_VALUE) paths.push([key, name]);
  if (spec.bundle?.data === HIDDEN_DATA) paths.push(['bundle']);
  if (spec.upload === HIDDEN_UPLOAD) paths.push(['upload']);
  if (hasHiddenSettings(spec.annotations)) paths.push(['annotations', PACKAGE_ANNOTATION]);
  const text = 'was hidden when the spec was read. Write the value, or read the spec with the right env.read';
  return paths.map((path) => ({ path, text }));
}
