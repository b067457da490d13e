/** The key `sharedVolumes`, with which services and jobs mount a shared volume by its name. */
import { z } from 'zod';
import { listOf, sandboxPath, serviceName } from './fields.js';

export const sharedVolumes = listOf(
  z.strictObject({
    from: serviceName.describe('The name of a shared volume in the same role.'),
    path: sandboxPath.describe('Where the volume appears in the sandbox, such as `data`.'),
    readOnly: z.boolean().default(false).describe('Whether the tasks may only read it.'),
  }),
  32,
)
  .default([])
  .describe('Shared volumes. All tasks run on the agent that has them, and see the same files.');

export function writesSharedVolume(spec: {
  readonly sharedVolumes: z.output<typeof sharedVolumes>;
}): boolean {
  return spec.sharedVolumes.some(({ readOnly }) => !readOnly);
}
