/** Sends the local files that are too large for their specs, unless the masters have them already. */
import { randomBytes } from 'node:crypto';
import { formatSize } from '../../../client/operator/uploads/index.js';
import { renewUploads, sendUpload } from '../upload/upload.js';
import type { ComposeAction, ComposeStep } from './steps.js';
import { findStoredSpec } from './stored-spec.js';

export const uploadStep: ComposeStep = async ({ context, operator, project }) => {
  const uploadIds: Record<string, string> = {};
  for (const need of project.needs.uploads) {
    const { bundle } = (await findStoredSpec(operator, need)) ?? {};
    if (bundle?.upload !== undefined && bundle.sha256 === need.sha256) uploadIds[need.sha256] = bundle.upload;
  }
  const actions: ComposeAction[] = [];
  const sent: { id: string; size: number }[] = [];
  for (const { name, sha256, gzip } of project.needs.uploads) {
    if (sha256 in uploadIds) continue;
    // Whoever knows the id can read the files, so it is not derived from them.
    const id = randomBytes(16).toString('hex');
    uploadIds[sha256] = id;
    actions.push({
      description: `local files of ${name}: upload ${formatSize(gzip.length)}`,
      async perform() {
        const renewal = renewUploads(context, operator, sent);
        await sendUpload(context, operator, id, gzip).finally(() => renewal.cancel());
        sent.push({ id, size: gzip.length });
        return undefined;
      },
    });
  }
  return { answers: { uploadIds }, actions };
};
