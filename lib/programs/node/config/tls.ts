import { z } from 'zod';
import type { TlsFiles } from '../../../protocol/net/index.js';
import { localPath } from './fields.js';

export interface AgentTlsConfig extends TlsFiles {
  readonly managed?: boolean | undefined;
}

export interface MasterTlsConfig extends AgentTlsConfig {
  /** A file with the authority of agents' certificates, if that is not `ca`. */
  readonly agentCa?: string | undefined;
  readonly allowUnnamed?: boolean | undefined;
  readonly revokeOnRemoval?: boolean | undefined;
  readonly lifetimeMs?: number | undefined;
  readonly names?: readonly string[] | undefined;
}

export const DEFAULT_LIFETIME_MS = 86_400_000;

const files = z.strictObject({
  cert: localPath.describe('The certificate of this process (PEM).'),
  key: localPath.describe('The private key of that certificate (PEM).'),
  ca: localPath.describe("The certificate authority (PEM) that signed the other processes' certificates."),
  managed: z
    .boolean()
    .optional()
    .describe(
      "The cluster's own CA issues these three files, and this process renews them. `tepui init` and `tepui join` set it.",
    ),
});

export const agentTlsSchema: z.ZodType<AgentTlsConfig> = files;

export const masterTlsSchema: z.ZodType<MasterTlsConfig> = files.extend({
  agentCa: localPath
    .optional()
    .describe(
      "A certificate authority (PEM) that signs only agents' certificates, which then need no `tepui://` name. Default: `tls.ca`.",
    ),
  allowUnnamed: z
    .boolean()
    .optional()
    .describe(
      'Lets a certificate of `tls.ca` that has no `tepui://` name act as any master or agent. Set it only if that CA signs for no client.',
    ),
  revokeOnRemoval: z
    .boolean()
    .optional()
    .describe(
      'Whether removing an agent revokes its certificate. Default: `true`. With `false`, which `tepui dev` sets, the agent can register again.',
    ),
  lifetimeMs: z
    .number()
    .int()
    .min(5000)
    .max(365 * DEFAULT_LIFETIME_MS)
    .optional()
    .describe(
      'With `managed`: how long the certificates are valid that this master issues to itself and to agents. Default: 24 hours.',
    ),
  names: z
    .array(
      z
        .string()
        .regex(/^(?:\*\.)?[\w.-]+$|^[\da-fA-F:]+$/, 'must be a host name or an IP address, without a port'),
    )
    .max(50)
    .optional()
    .describe(
      "With `managed`: further host names and IP addresses for this master's certificate, such as a load balancer's.",
    ),
});
