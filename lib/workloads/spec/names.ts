/** The keys for a service's names in the cluster network, and for who may connect to it. */
import { z } from 'zod';
import { roleFault } from '../../base/resources/index.js';
import { dependency, label, line, seconds } from './fields.js';
import { refuseRepeats, type Refuse } from './workload.js';

/** The name of the cluster network. It repeats a constant of lib/protocol/wire, which this module cannot import. */
export const CLUSTER_NETWORK = 'cluster';

/** Matches an alias. Underscores are allowed, because Compose allows them and resolvers pass them on. */
export const ALIAS = /^[a-z\d][\w-]{0,62}(?:\.[a-z\d][\w-]{0,62})*$/;

const role = line.superRefine((name, context) => {
  const message = roleFault(name);
  if (message !== null) context.addIssue({ code: 'custom', message });
});

const subset = z.strictObject({
  name: label.describe("The subset's host name within the service's group."),
  port: label.describe('The name of the port to check.'),
  path: line
    .regex(/^\/\S*$/, 'must be a URL path without spaces, such as /primary')
    .describe('The path that is requested over HTTP. A status from 200 to 299 passes.'),
  interval: seconds.min(0.5).max(3600).default(1).describe("The time between each agent's checks."),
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
  subsets: z
    .array(subset)
    .max(4)
    .optional()
    .describe(
      'Names that lead only to the instances that pass a check, such as a primary. Needs `network: cluster`.',
    ),
  earlyTraffic: z
    .boolean()
    .optional()
    .describe(
      "While no instance is ready, the virtual address and TCP routes lead to those that have started. For an instance, the service's names mean that instance. Needs `network: cluster`.",
    ),
  networkUsers: z
    .array(dependency)
    .max(256)
    .optional()
    .describe(
      "The services, and jobs as `job:NAME`, that may name it in `networkOf`. An admin's always may.",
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
      hostUsers: z
        .boolean()
        .optional()
        .describe(
          "With `false`, root is the only user of the agents' hosts who may connect from outside a task.",
        ),
    })
    .optional()
    .describe('Who may connect in the cluster network. Default: the tasks of its own role.'),
};

export function checkNameFields(
  spec: z.output<z.ZodObject<typeof nameFields>> & {
    readonly name: string;
    readonly ports: readonly { readonly name: string; readonly protocol: string }[];
  },
  network: string,
  refuse: Refuse,
): void {
  for (const key of ['aliases', 'subsets', 'earlyTraffic', 'networkUsers', 'allowFrom'] as const)
    if (spec[key] !== undefined && network !== CLUSTER_NETWORK) refuse([key], 'needs `network: cluster`');
  refuseRepeats(spec.aliases ?? [], (i) => ['aliases', i], refuse);
  const taken = new Set([spec.name.split('/').at(-1), ...(spec.aliases ?? [])]);
  for (const [i, { name, port }] of (spec.subsets ?? []).entries()) {
    if (taken.has(name))
      refuse(['subsets', i, 'name'], `${name} is already a name of this service: choose another`);
    taken.add(name);
    if (!spec.ports.some((one) => one.name === port && one.protocol === 'tcp'))
      refuse(['subsets', i, 'port'], `the service has no TCP port named ${port}: add it to ports`);
  }
  if (spec.allowFrom?.anyRole === true && spec.allowFrom.roles !== undefined)
    refuse(['allowFrom', 'roles'], 'does not go with anyRole: remove one');
}
