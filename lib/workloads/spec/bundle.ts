/** The key `bundle`, which stores local files with a spec as one archive. */
import { z } from 'zod';
import { ARCHIVE_LIMITS } from '../../base/primitives/index.js';

/** The directory of the sandbox into which the archive is unpacked. */
export const BUNDLE_DIRECTORY = 'bundle';

/** The largest compressed archive inside a spec. In base64, it leaves 16 KiB for the spec's other keys. */
export const MAX_BUNDLE_BYTES = 180 * 1024;

export const bundle = z
  .strictObject({
    sha256: z
      .string()
      .regex(/^[\da-f]{64}$/, 'must be 64 hexadecimal digits')
      .describe(
        'The digest of the archive before compression. Agents check that of `data`, and instances are replaced when it changes.',
      ),
    data: z
      .base64()
      .max((MAX_BUNDLE_BYTES / 3) * 4)
      .optional()
      .describe(
        `A tar archive of the directory \`${BUNDLE_DIRECTORY}\`, compressed with gzip, in base64. It holds at most ${ARCHIVE_LIMITS.bundle.entries} entries and ${ARCHIVE_LIMITS.bundle.bytes / 2 ** 20} MiB.`,
      ),
    upload: z
      .string()
      .regex(/^[\da-f]{32}$/, 'must be the id of an upload, which `tepui apply` sets')
      .optional()
      .describe('In place of `data`: the id of a larger archive that `tepui apply` has sent to the masters.'),
  })
  .refine(
    ({ data, upload }) => (data === undefined) !== (upload === undefined),
    'needs either data or upload',
  )
  .optional()
  .describe(
    'Files that are unpacked into the sandbox before the start. `tepui apply` makes it from the binds and configs of a Compose file.',
  );
