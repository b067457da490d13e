/** The schemas of a container's NFS and CIFS shares, and of its devices. */
import { z } from 'zod';
import { line, listOf, sandboxPath, withShortForm } from './fields.js';

const SOURCES = {
  nfs: { form: /^(?:\w[\w.-]*|\[[\da-f:.]+\]):\//i, example: 'HOST:/PATH, such as nas:/export/media' },
  cifs: { form: /^\/\/[\w.:-]+\/[^/,][^,]*$/, example: '//HOST/SHARE, such as //nas/media' },
};
const PASSWORD_OPTION = /^\s*(?:pass(?:word|wd)?2?=|user(?:name)?=.*%)/i;
/** Matches the refused options, with which `mount` would succeed without the share, or change the share's files. */
const REFUSED_OPTION = /^(?:bg|nofail|r?bind|move|remount|loop|x-mount\.\w+)(?==|$)/i;

const absolutePath = line.refine(
  (path) => /^\/+[^/]/.test(path) && !path.split('/').some((name) => name === '..' || name === '.'),
  'must be an absolute path below /, without . or ..',
);

const networkShare = z
  .strictObject({
    type: z.enum(['nfs', 'cifs']).describe('The file system.'),
    source: line.describe('`HOST:/PATH` for NFS, or `//HOST/SHARE` for CIFS.'),
    path: absolutePath.describe('Where it appears in the container.'),
    options: line.optional().describe('As for `mount -o`, such as `vers=4.1` or `username=app`.'),
    passwordSecret: line.optional().describe('The secret that has the CIFS password.'),
    subpath: sandboxPath.optional().describe('The part of the share to mount. It must exist.'),
    readOnly: z.boolean().default(false).describe('Whether the container may only read it.'),
    noCopy: z.boolean().default(false).describe('As for `mounts`.'),
  })
  .superRefine(({ type, source, options = '', passwordSecret }, context) => {
    const refuse = (key: string, message: string): void =>
      context.addIssue({ code: 'custom', path: [key], message });
    if (!SOURCES[type].form.test(source)) refuse('source', `must be ${SOURCES[type].example}`);
    if (type === 'nfs' && passwordSecret !== undefined)
      refuse('passwordSecret', 'is only for CIFS: remove it');
    for (const option of options.split(',')) {
      const refused = REFUSED_OPTION.exec(option)?.[0];
      if (refused !== undefined) refuse('options', `${refused} is not supported for a share: remove it`);
      if (PASSWORD_OPTION.test(option))
        refuse(
          'options',
          'must not have a password. Store it with `tepui secrets set`, and name it in passwordSecret',
        );
    }
  });

const device = withShortForm(
  z.strictObject({
    source: absolutePath.describe("A device file of the agent's host, or a directory of them."),
    path: absolutePath.optional().describe('Where it appears in the container. Default: `source`.'),
    permissions: z
      .string()
      .regex(/^[rwm]{1,3}$/, 'must be some of the letters r, w and m')
      .default('rwm')
      .describe('Read, write and mknod.'),
  }),
  (short, refuse) => {
    const [source, path, permissions, ...more] = short.split(':');
    if (more.length > 0)
      return refuse('has too many colons. For a path with one, write {source: …, path: …}');
    return { source, ...(path !== undefined && { path }), ...(permissions !== undefined && { permissions }) };
  },
);

export const networkShares = listOf(networkShare, 32)
  .default([])
  .describe('NFS and CIFS shares to mount. They need an admin.');

export const devices = listOf(device, 64)
  .default([])
  .describe(
    "Devices of the host, as `SOURCE[:PATH[:PERMISSIONS]]`. They need an admin, and the agent's `containers.devices`.",
  );
