import { z } from 'zod';
import { DEFAULT_UIDS, type UidRange } from '../../../protocol/auth/index.js';

/** `nobody`, and the user that fetches the files of `rootInImages`. */
const [FIRST_RESERVED, LAST_RESERVED] = [65_533, 65_535];

export const uidsSchema: z.ZodType<UidRange, object> = z
  .strictObject({
    first: z.number().int().min(1000).default(DEFAULT_UIDS.first).describe('The lowest uid.'),
    count: z
      .number()
      .int()
      .min(1)
      .default(DEFAULT_UIDS.count)
      .describe('The size of the range. A team whose uid lies outside a changed range gets a new one.'),
  })
  .refine(({ first, count }) => first + count <= 2 ** 31, 'first + count must be at most 2147483648')
  .refine(
    ({ first, count }) => first > LAST_RESERVED || first + count <= FIRST_RESERVED,
    `the range must leave out ${FIRST_RESERVED} to ${LAST_RESERVED}; change first or count`,
  );
