/** What a service in the cluster network is called, and who may connect to it. */
import { z } from 'zod';
import { roleFault } from '../resources/index.js';
import { dependency, line } from './fields.js';
import { defaultRole, refuseRepeats, type Refuse } from './workload.js';

/** As in lib/wire, which this module cannot import. */
export const CLUSTER_NETWORK = 'cluster';

/** Compose allows underscores, and resolvers pass them on. */
export const ALIAS = /^[a-z\d][\w-]{0,62}(?:\.[a-z\d][\w-]{0,62})*$/;

const role = line.superRefine((name, context) => {
  const message = roleFault(name);
  if (message !== null) context.addIssue({ code: 'custom', message });
});

export const nameFields = {
  aliases: z
    .array(
      z
        .string()
        .max(200)
        .toLowerCase()
        .regex(ALIAS, 'must be a host name such as postgres or db_1, without slashes'),
    )
    .max(32)
    .optional()
    .describe('More names for the service within its group. Needs `network: cluster`.'),
  earlyTraffic: z
    .boolean()
    .optional()
    .describe(
      "While no instance is ready, the virtual address leads to those that have started. For an instance, the service's names mean that instance. Needs `network: cluster`.",
    ),
  allowFrom: z
    .strictObject({
      roles: z
        .array(role)
        .max(64)
        .optional()
        .describe(
          "Roles that may connect besides the service's own. `*` is the default role, not a pattern.",
        ),
      anyRole: z.boolean().optional().describe('With `true`, every role may connect.'),
      services: z
        .array(dependency)
        .max(256)
        .optional()
        .describe(
          'Of those roles, only these services may connect, and jobs written as `job:NAME`. Names are in full, as in `shop/web`. Default: all.',
        ),
      networks: z
        .array(line.max(200).regex(/^\S+$/, 'must not contain spaces'))
        .max(32)
        .optional()
        .describe(
          'Names of your choice. Of those roles, only `services` and the services that have one of these names too may connect.',
        ),
    })
    .optional()
    .describe('Who may connect in the cluster network. Default: the tasks of its own role.'),
};

export function checkNameFields(
  spec: z.output<z.ZodObject<typeof nameFields>>,
  network: string,
  refuse: Refuse,
): void {
  for (const key of ['aliases', 'earlyTraffic', 'allowFrom'] as const)
    if (spec[key] !== undefined && network !== CLUSTER_NETWORK) refuse([key], 'needs `network: cluster`');
  refuseRepeats(spec.aliases ?? [], (i) => ['aliases', i], refuse);
  if (spec.allowFrom?.anyRole === true && spec.allowFrom.roles !== undefined)
    refuse(['allowFrom', 'roles'], 'does not go with anyRole: remove one');
}

/** Sorted. The roles of specs without `role` admit each other: their author has asked for no wall between a service and its database. */
export function withDefaultRoles(roles: readonly string[]): string[] {
  const defaults = [defaultRole(false), defaultRole(true)];
  return [...new Set(roles.flatMap((one) => (defaults.includes(one) ? defaults : [one])))].sort();
}
