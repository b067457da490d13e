import type { TargetKind } from './target.js';

/**
 * Says which callers have an action without a custom policy.
 * - `public`: everyone, even without credentials.
 * - `authenticated`: every caller with valid credentials.
 * - `any-policy`: every caller that has a policy. These calls reveal little, or each of their parts is checked again.
 * - `read-only`, `operator`, `admin`: callers with the built-in policy of that name, or a later one in this list.
 */
export type DefaultAudience = 'public' | 'authenticated' | 'any-policy' | 'read-only' | 'operator' | 'admin';

const TARGETS = {
  none: [],
  role: ['role'],
  resource: ['role', 'owner'],
  framework: ['role', 'framework', 'owner'],
  task: ['role', 'user', 'framework', 'owner'],
  launch: ['role', 'user'],
  workload: ['role', 'name'],
  secret: ['secret'],
  path: ['path'],
} as const;

export interface ActionRow {
  readonly grant: DefaultAudience;
  /**
   * The kind of target that handlers pass with this action. It determines the lists by which a rule can restrict the
   * action.
   */
  readonly on: keyof typeof TARGETS;
  /** Set if the audit log records the action, because the action changes the cluster or returns its data in bulk. */
  readonly audited?: true;
  readonly does: string;
}

// prettier-ignore
const ROWS = {
  'health.read': { grant: 'public', on: 'none', does: 'Ask whether a process is live and ready' },
  'version.read': { grant: 'public', on: 'none', does: 'Read the version and the OpenAPI description' },
  'leader.find': { grant: 'public', on: 'none', does: 'Be redirected to the leader' },
  'ui.read': { grant: 'public', on: 'none', does: "Load the web UI's static files" },
  'cluster.join': { grant: 'public', on: 'none', audited: true, does: 'Join with a join token, which the call itself verifies' },
  'identity.read': { grant: 'authenticated', on: 'none', does: 'Ask who you are and what you may do' },

  'cluster.read': { grant: 'any-policy', on: 'none', does: 'Read the status and the addresses of the masters' },
  'state.read': { grant: 'any-policy', on: 'none', does: 'Read the state and its events, as far as the other actions allow' },
  'operator.call': { grant: 'any-policy', on: 'none', does: 'Send a call of the operator API, which has an action of its own' },
  'spec.apply': { grant: 'operator', on: 'none', audited: true, does: 'Apply specs, each of which is checked; `service.write` and `job.write` include it' },
  'spec.parse': { grant: 'operator', on: 'none', does: 'Have a master check the text of specs, or render a package of its catalogue; `service.write` and `job.write` include it' },
  'agent.call': { grant: 'any-policy', on: 'none', does: 'Send a call of the agent API or about a host, which has an action of its own' },
  'store.call': { grant: 'any-policy', on: 'none', does: "Call the store of tasks' files; writing needs `upload.write`, and reading needs that or `sandbox.read`" },

  'metrics.read': { grant: 'read-only', on: 'none', does: 'Read metrics' },
  'config.read': { grant: 'read-only', on: 'none', does: 'Read the configuration, without its secrets' },
  'logging.update': { grant: 'operator', on: 'none', audited: true, does: 'Change the log level' },
  'notification.write': { grant: 'admin', on: 'none', audited: true, does: 'Add, test and remove receivers of notifications, which get the findings of all roles' },
  'doctor.read': { grant: 'read-only', on: 'none', does: "Read the doctor's findings" },
  'support.read': { grant: 'admin', on: 'none', audited: true, does: 'Read the logs and configuration of masters and agents, for a support bundle' },
  'file.read': { grant: 'admin', on: 'none', does: 'Read files of a master or agent by path' },
  'zookeeper.admin': { grant: 'operator', on: 'none', does: "Use the commands of ZooKeeper's AdminServer" },

  'agent.read': { grant: 'read-only', on: 'none', does: 'List agents' },
  'agent.update': { grant: 'operator', on: 'none', audited: true, does: 'Deactivate and reactivate agents' },
  'agent.drain': { grant: 'operator', on: 'none', audited: true, does: 'Drain agents' },
  'agent.remove': { grant: 'operator', on: 'none', audited: true, does: 'Mark agents as gone' },
  'agent.register': { grant: 'admin', on: 'none', does: "Connect as an agent; a certificate of the agents' CA has this action" },
  'network.update': { grant: 'admin', on: 'none', audited: true, does: 'Turn the encryption of traffic between hosts on and off' },
  'maintenance.read': { grant: 'read-only', on: 'none', does: 'Read the maintenance schedule and status' },
  'maintenance.update': { grant: 'operator', on: 'none', audited: true, does: 'Schedule, start and stop maintenance' },

  'role.read': { grant: 'read-only', on: 'role', does: 'See a role with its weight, quota and reservations' },
  'role.update': { grant: 'operator', on: 'role', audited: true, does: 'Set quota and weight' },
  'role.reserve': { grant: 'operator', on: 'role', does: "Reserve for all teams of a role, and beyond a team's share; `role.update` includes it" },
  'reservation.create': { grant: 'operator', on: 'role', audited: true, does: 'Reserve resources' },
  'reservation.delete': { grant: 'operator', on: 'resource', audited: true, does: 'Unreserve resources' },
  'volume.create': { grant: 'operator', on: 'role', audited: true, does: 'Create persistent volumes' },
  'volume.update': { grant: 'operator', on: 'resource', audited: true, does: 'Grow and shrink persistent volumes' },
  'volume.delete': { grant: 'operator', on: 'resource', audited: true, does: 'Destroy persistent volumes' },
  'volume.export': { grant: 'operator', on: 'resource', audited: true, does: 'Read all files of a persistent volume, whichever user owns them' },
  'volume.import': { grant: 'operator', on: 'resource', audited: true, does: 'Replace all files of a persistent volume' },

  'framework.read': { grant: 'read-only', on: 'framework', does: 'See a framework with its offers and operations' },
  'framework.call': { grant: 'operator', on: 'framework', does: 'Subscribe as a framework and send scheduler calls' },
  'framework.teardown': { grant: 'operator', on: 'framework', audited: true, does: 'Tear down a framework through the operator API' },
  'scheduler.call': { grant: 'any-policy', on: 'none', does: 'Send requests about a scheduler, each of which needs an action on its framework' },
  'principal.impersonate': { grant: 'admin', on: 'none', audited: true, does: 'Name another principal in a framework, reservation or volume' },

  'task.read': { grant: 'read-only', on: 'task', does: 'See a task or executor with its spec and usage' },
  'task.launch': { grant: 'operator', on: 'launch', does: 'Launch tasks, as a framework or through a service or job' },
  'network.host': { grant: 'admin', on: 'role', does: "Run containers in the host's network; the right to launch as root or privileged includes it" },
  'task.preempt': { grant: 'operator', on: 'none', does: 'Apply a spec with `preempt: true`, which may stop the services and jobs of any role' },
  'task.kill': { grant: 'operator', on: 'task', audited: true, does: 'Kill a task through the operator API' },
  'task.exec': { grant: 'operator', on: 'task', audited: true, does: 'Run commands inside a task' },
  'task.forward': { grant: 'operator', on: 'task', audited: true, does: 'Connect to the ports that a task declares, through the masters' },
  'upload.write': { grant: 'operator', on: 'none', does: 'Send files to the masters, as `tepui run --upload` and `tepui install` do; `task.launch` includes it' },
  'sandbox.read': { grant: 'operator', on: 'task', does: "Read a task's logs and files" },

  'service.read': { grant: 'read-only', on: 'workload', does: 'See a service with its spec and deployments' },
  'service.write': { grant: 'operator', on: 'workload', audited: true, does: 'Create, change, scale and delete services' },
  'job.read': { grant: 'read-only', on: 'workload', does: 'See a job with its spec and runs' },
  'job.write': { grant: 'operator', on: 'workload', audited: true, does: 'Create, change, start and delete jobs' },
  'env.read': { grant: 'operator', on: 'workload', does: 'See the variables, files, commands and filled labels of a service, job or executor; whoever may write a spec sees its own' },

  'session.open': { grant: 'operator', on: 'none', does: 'Open a client session; `framework.call` and `tree.write` include it' },
  'tree.call': { grant: 'any-policy', on: 'none', does: 'Open a stream of requests about znodes, each of which has an action of its own' },
  'tree.read': { grant: 'read-only', on: 'path', does: 'Read and watch znodes' },
  'tree.write': { grant: 'operator', on: 'path', does: 'Create, change and delete znodes' },

  'secret.list': { grant: 'operator', on: 'secret', does: 'See the name and version of a secret' },
  'secret.write': { grant: 'admin', on: 'secret', audited: true, does: 'Create, change and delete secrets' },
  'secret.use': { grant: 'admin', on: 'secret', does: 'Hand a secret to a task' },
  'registry.push': { grant: 'operator', on: 'role', audited: true, does: "Look up and push builds in the cluster's registry, for the services and jobs that the caller may write" },
  'registry.login': { grant: 'admin', on: 'none', audited: true, does: "Read the password of the cluster's registry, which pulls and pushes all its images, and reach it through the masters" },
  'registry.trust': { grant: 'admin', on: 'none', audited: true, does: 'Make all agents trust a registry and log in to it, or undo that' },

  'leader.transfer': { grant: 'operator', on: 'none', audited: true, does: 'Transfer leadership' },
  'member.update': { grant: 'admin', on: 'none', audited: true, does: 'Add, remove and replace masters' },
  'snapshot.save': { grant: 'admin', on: 'none', audited: true, does: 'Save a snapshot, which holds all data of the cluster' },
  'backup.configure': { grant: 'admin', on: 'none', audited: true, does: 'Choose where all data and keys of the cluster are backed up, and check or delete backups' },
  'snapshot.restore': { grant: 'admin', on: 'none', audited: true, does: 'Restore a snapshot' },

  'audit.read': { grant: 'admin', on: 'none', does: 'Read the audit log' },
  'key.read': { grant: 'admin', on: 'none', does: "List the ids of the cluster's keys" },
  'key.update': { grant: 'admin', on: 'none', audited: true, does: "Rotate and retire the cluster's keys" },
  'join-token.read': { grant: 'admin', on: 'none', does: 'List join tokens' },
  'join-token.write': { grant: 'admin', on: 'none', audited: true, does: 'Create and revoke join tokens' },
  'certificate.renew': { grant: 'public', on: 'none', does: "Renew an agent's certificate with a request that its key signed, which the call itself verifies" },
  'certificate.revoke': { grant: 'admin', on: 'none', audited: true, does: "Revoke an agent's certificate" },
  'certificate.issue': { grant: 'admin', on: 'none', audited: true, does: 'Issue client certificates' },
  'acme.configure': { grant: 'admin', on: 'none', audited: true, does: 'Choose the CA and the account for `lb.acme`' },
  'certificate.serve': { grant: 'admin', on: 'secret', audited: true, does: 'Read the certificates, keys and password digests of routes, as `tepui lb` does' },
  'token.read': { grant: 'admin', on: 'none', does: 'List tokens' },
  'token.write': { grant: 'admin', on: 'none', audited: true, does: 'Create and revoke tokens, with any policy' },
  'policy.read': { grant: 'admin', on: 'none', does: 'List policies' },
  'policy.write': { grant: 'admin', on: 'none', audited: true, does: 'Create, change and delete policies' },
} as const;

/** The name of an action, in the form `subject.verb`. Each HTTP route and gRPC method requires an action. */
export type Action = keyof typeof ROWS;

/**
 * The catalogue of all actions. The built-in policies, the validation of policies and the reference page are derived
 * from it.
 */
export const ACTIONS: Readonly<Record<Action, ActionRow>> = ROWS;

export const ACTION_NAMES: readonly Action[] = Object.keys(ROWS) as Action[];

export function isAction(text: string): text is Action {
  return Object.hasOwn(ROWS, text);
}

export function targetKindsOf(action: Action): readonly TargetKind[] {
  return TARGETS[ACTIONS[action].on];
}
