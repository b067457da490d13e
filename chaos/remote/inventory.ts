import path from 'node:path';
import { z } from 'zod';
import { tlsOptions, tokenOptions } from '../../lib/cli/context.js';
import type { CliIo } from '../../lib/cli/index.js';
import type { ConnectionOptions } from '../../lib/client/index.js';
import { FAULT_KINDS } from '../faults/plan.js';
import { listOf } from '../scenario.js';
import { readSettings } from '../settings-file.js';

const host = z
  .strictObject({
    master: z.string().min(1),
    address: z.string().regex(/^\S+:\d+$/, "must be the master's gRPC address, such as host1:5060"),
    reach: z.string().min(1),
    start: z.string().min(1).optional(),
    faults: listOf('fault', FAULT_KINDS).default([]),
  })
  .refine(({ start, faults }) => start !== undefined || !faults.some((kind) => kind.startsWith('kill-')), {
    path: ['start'],
    error: 'is required where a master may be killed',
  });

const schema = z.strictObject({
  ca: z.string().optional(),
  tokenFile: z.string().optional(),
  hosts: z
    .array(host)
    .min(1)
    .refine(
      (hosts) => new Set(hosts.map(({ master }) => master)).size === hosts.length,
      'names a master twice',
    ),
});

export type Host = z.output<typeof host>;

export interface Inventory {
  readonly hosts: readonly Host[];
  readonly connection: ConnectionOptions;
}

/** Throws USAGE. Files are named relative to the inventory; without them the usual variables apply. */
export function readInventory(file: string, io: Pick<CliIo, 'env'>): Inventory {
  const { ca, tokenFile, hosts } = readSettings(file, 'inventory', schema);
  const beside = (name: string) => path.resolve(path.dirname(file), name);
  const tls = tlsOptions(ca === undefined ? {} : { ca: beside(ca) }, io);
  const token = tokenOptions(tokenFile === undefined ? {} : { token: `@${beside(tokenFile)}` }, io);
  return {
    hosts,
    connection: { addresses: hosts.map(({ address }) => address), ...(tls && { tls }), ...token },
  };
}
