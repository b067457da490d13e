import { z } from 'zod';
import { localPath } from './fields.js';

/** How ZooKeeper clients log in with Kerberos (SASL GSSAPI). */
export interface KerberosConfig {
  readonly keytab: string;
  /** The only service principal whose tickets are accepted. Absent: every principal in the keytab. */
  readonly principal?: string | undefined;
  readonly removeHostFromPrincipal: boolean;
  readonly removeRealmFromPrincipal: boolean;
  /** Absent: the rule `DEFAULT`. */
  readonly authToLocal?: readonly string[] | undefined;
}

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
