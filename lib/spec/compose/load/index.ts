/** Reads Compose files as Compose does, and gives the canonical project. */
import { TepuiError } from '../../../base/index.js';
import type { ProjectFiles } from './files.js';
import type { LoadedProject, ProjectOptions } from './loaded.js';

export { LOCAL_FILES, NO_FILES, type FileFacts, type ProjectFiles } from './files.js';
export type { LoadedProject, Place, ProjectOptions } from './loaded.js';
export type * from './project.js';
export { defaultFiles, isComposeFile, isComposeText } from './recognize.js';

/** Throws BAD_SPEC with one line for each fault, as `compose.yaml: line 7: key: text`. */
export function loadProject(options: ProjectOptions, _files: ProjectFiles): LoadedProject {
  throw new TepuiError('BAD_SPEC', `${options.paths.join(', ')}: Compose files are not read yet`);
}

/** As `loadProject`, for a text that a client sent: no file and no variable is read. The text must have a `name`. */
export function loadProjectText(name: string, _text: string): LoadedProject {
  throw new TepuiError('BAD_SPEC', `${name}: Compose files are not read yet`);
}
