import { z } from 'zod';
import type { KerberosSettings } from '../../../cluster/zookeeper/index.js';
import { localPath } from './fields.js';

/** How ZooKeeper clients log in with Kerberos (SASL GSSAPI). */
export type KerberosConfig = KerberosSettings;

export const kerberosSchema: z.ZodType<KerberosConfig> = z.strictObject({
  keytab: localPath.describe(
    'The keytab with the keys of the service principal. A changed file takes effect without a restart.',
  ),
  principal: z
    .string()
    .min(1)
    .optional()
    .describe(
      'The service principal, such as `zookeeper/zk1.example.com@EXAMPLE.COM`. Default: every principal in the keytab.',
    ),
  removeHostFromPrincipal: z
    .boolean()
    .default(false)
    .describe("Leave the host out of a client's `sasl` id, like `kerberos.removeHostFromPrincipal`."),
  removeRealmFromPrincipal: z
    .boolean()
    .default(false)
    .describe("Leave the realm out of a client's `sasl` id, like `kerberos.removeRealmFromPrincipal`."),
  authToLocal: z
    .array(z.string().min(1))
    .optional()
    .describe(
      "The rules that map a client's principal to a short name, like `zookeeper.security.auth_to_local`. Default: `[DEFAULT]`.",
    ),
});
