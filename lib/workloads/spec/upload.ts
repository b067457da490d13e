/** The key `upload`. A spec file names a local directory there; the client uploads it, and stores the upload's id. */
import type { Problem } from '../../base/documents/index.js';
import { localUpload } from './compat/local-upload.js';
import { line } from './fields.js';

export const upload = line
  .optional()
  .describe(
    "A local directory, relative to the spec's file. `tepui apply` sends it, and stores the id of that upload here. Each task gets its own copy as `upload` in the sandbox, which is the default of `workingDir`.",
  );

export function uploadRefusals(spec: { readonly upload?: string | undefined }): Problem[] {
  if (localUpload(spec) === undefined) return [];
  const text =
    "names a local directory, which the masters cannot read. Apply the spec's file with `tepui apply`, or pass `uploadFrom` to the SDK's `apply`. To keep the present files, leave their id as it was";
  return [{ path: ['upload'], text }];
}
