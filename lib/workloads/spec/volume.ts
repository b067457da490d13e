/** The schema of a shared volume, which has a name of its own. Services and jobs mount it with `sharedVolumes`. */
import { z } from 'zod';
import { backup } from './backup.js';
import { megabytes, serviceName } from './fields.js';
import { issueReporter, workloadFields } from './workload.js';
import { checkCopyFields, copyFields } from './copies.js';
import { defaultRole } from './default-roles.js';

/** The space that is reserved for a volume without a `size`. By default such a volume may grow beyond it. */
const RESERVED_MB = 100;

/** The keys for importing data into a shared volume. The stored form of a volume has them too. */
export const importFields = {
  awaitImport: z
    .boolean()
    .optional()
    .describe(
      'For a shared volume that was never used: its services and jobs do not start. `tepui volumes import` removes the key.',
    ),
  importDigest: z
    .string()
    .max(64)
    .optional()
    .describe('Set by the CLI, to notice when the local files that filled a shared volume have changed.'),
};

export const volumeSchema = z
  .strictObject({
    kind: z.literal('volume').describe('What the document describes.'),
    name: serviceName.describe('The name, such as `shop/uploads`. No service can have the same name.'),
    role: workloadFields.role.describe('The role of the volume and of all its users. Default: `services`.'),
    size: megabytes.min(1).optional().describe(`The disk space that is reserved. Default: ${RESERVED_MB}M.`),
    unlimited: z
      .boolean()
      .optional()
      .describe('The volume may hold more than its size. Default: true without `size`.'),
    constraints: workloadFields.constraints,
    backup,
    ...copyFields,
    ...importFields,
  })
  .transform(({ role = defaultRole(true), size, unlimited = size === undefined, ...rest }, context) => {
    if (role === '*')
      issueReporter(context)(['role'], 'cannot be * for a volume, since nothing can be reserved for it');
    checkCopyFields(rest, context);
    return { ...rest, role, size: size ?? RESERVED_MB, unlimited };
  });

export type VolumeInput = z.input<typeof volumeSchema>;
export type WorkloadVolumeSpec = z.output<typeof volumeSchema>;
