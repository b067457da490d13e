import { z } from 'zod';

/** The keys of a volume that has copies on other agents. */
export const copyFields = {
  copies: z
    .int()
    .min(1)
    .max(3)
    .optional()
    .describe(
      'How many agents have the data, with the original. Copies are a few seconds behind. Volumes that are mounted together get the highest number among them. Default: 1.',
    ),
};
