import { z } from 'zod';
import { VOLUME_SETTINGS, type VolumeSettings } from '../../../agent/control/settings/index.js';

export const volumesSchema: z.ZodType<VolumeSettings, object> = z.strictObject({
  private: z
    .boolean()
    .default(VOLUME_SETTINGS.private)
    .describe(
      'Only the users of the tasks that use a volume may enter it. `false` gives new volumes mode 0755, and leaves existing ones as they are.',
    ),
  trashMs: z
    .number()
    .int()
    .min(0)
    .max(1e12)
    .default(VOLUME_SETTINGS.trashMs)
    .describe(
      'How long the files of a removed or replaced volume stay in the trash. 0 deletes them at once.',
    ),
  trashMinFreeMb: z
    .number()
    .min(0)
    .optional()
    .describe(
      'While a disk has less free space, the oldest volumes in its trash are deleted early, whichever team owns them. By default, none is.',
    ),
});
