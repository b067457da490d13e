import { z } from 'zod';
import { VOLUME_SETTINGS, type VolumeSettings } from '../../agent/settings/index.js';

export const volumesSchema: z.ZodType<VolumeSettings, object> = z.strictObject({
  private: z
    .boolean()
    .default(VOLUME_SETTINGS.private)
    .describe(
      'Only the users of the tasks that use a volume may enter it. `false` gives new volumes mode 0755, and leaves existing ones as they are.',
    ),
});
