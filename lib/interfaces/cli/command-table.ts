import type { CommandRow, CommandSet } from './program/command-set.js';
import { CLIENT_VARIABLES } from './program/variables.js';

/**
 * The top-level commands that need only a client; `lib/programs/main/command-table.ts` has the others. A command's file is loaded only
 * when it runs. Give each command and verb a line in `help/examples.ts`.
 */
// prettier-ignore
const CLIENT_COMMANDS: readonly CommandRow[] = [
  ['apply', 'daily', 'Create or update services and jobs from files', async () => (await import('./commands/apply.js')).addApply],
  ['diff', 'daily', 'Show what applying files would change', async () => (await import('./commands/diff.js')).addDiff],
  ['delete', 'daily', 'Delete services and jobs by file, name or group', async () => (await import('./commands/delete.js')).addDelete],
  ['convert', 'daily', 'Print Compose or Marathon files as specs', async () => (await import('./commands/convert.js')).addConvert],
  ['services', 'daily', 'List, show, scale, stop, start and remove services', async () => (await import('./commands/services.js')).addServices],
  ['jobs', 'daily', 'List, run and inspect jobs', async () => (await import('./commands/jobs.js')).addJobs],
  ['rollout', 'daily', 'Follow, undo or promote a deployment', async () => (await import('./commands/rollout.js')).addRollout],
  ['logs', 'daily', 'Print the output of a service, job or task', async () => (await import('./commands/logs.js')).addLogs],
  ['exec', 'daily', 'Run a command inside an instance or task', async () => (await import('./commands/exec.js')).addExec],
  ['port-forward', 'daily', 'Forward a local port to an instance or task', async () => (await import('./commands/port-forward.js')).addPortForward],
  ['run', 'daily', 'Run a command as tasks, and wait for them', async () => (await import('./commands/run.js')).addRun],
  ['secrets', 'daily', 'List, set and remove secrets', async () => (await import('./commands/secrets.js')).addSecrets],

  ['schedulers', 'programs', 'Submit, list and cancel the tasks of durable queues', async () => (await import('./commands/schedulers.js')).addSchedulers],
  ['lock', 'programs', 'Run a local command while holding a lock', async () => (await import('./commands/lock.js')).addLock],

  ['status', 'inspect', 'Show the leader and the health of each master', async () => (await import('./commands/status.js')).addStatus],
  ['doctor', 'inspect', 'Find what is wrong with the cluster', async () => (await import('./commands/doctor.js')).addDoctor],
  ['explain', 'inspect', 'Say why something waits, or gets no offers', async () => (await import('./commands/explain.js')).addExplain],
  ['timeline', 'inspect', 'Show what happened to something, and why', async () => (await import('./commands/timeline.js')).addTimeline],
  ['routes', 'inspect', 'List URLs with their requests; switch maintenance', async () => (await import('./commands/routes.js')).addRoutes],
  ['top', 'inspect', 'Show what tasks use, the busiest first', async () => (await import('./commands/top.js')).addTop],
  ['tasks', 'inspect', 'List, show and kill tasks', async () => (await import('./commands/tasks.js')).addTasks],
  ['files', 'inspect', 'List and download the files of a sandbox', async () => (await import('./commands/files.js')).addFiles],
  ['events', 'inspect', 'Stream changes to agents, frameworks and tasks', async () => (await import('./commands/events.js')).addEvents],
  ['debug', 'inspect', 'Pack status, metrics and logs into a file', async () => (await import('./commands/debug.js')).addDebug],
  ['log-level', 'inspect', 'Show or change the log level of a process', async () => (await import('./commands/log-level.js')).addLogLevel],

  ['catalog', 'packages', 'List and inspect the packages on offer', async () => (await import('./commands/catalog.js')).addCatalog],
  ['install', 'packages', 'Install a package', async () => (await import('./commands/catalog.js')).addCatalog],
  ['upgrade', 'packages', 'Change the parameters or version of a package', async () => (await import('./commands/catalog.js')).addCatalog],
  ['uninstall', 'packages', 'Remove a package, and keep its data', async () => (await import('./commands/catalog.js')).addCatalog],

  ['context', 'setup', 'Save clusters, and switch between them', async () => (await import('./commands/context.js')).addContext],
  ['acme', 'setup', "Get certificates for HTTPS from Let's Encrypt", async () => (await import('./commands/acme.js')).addAcme],
  ['dns-zones', 'setup', 'Get certificates for wildcards and private sites', async () => (await import('./commands/dns-zones.js')).addDnsZones],
  ['notifications', 'setup', 'Report problems by webhook, Slack, ntfy or mail', async () => (await import('./commands/notifications.js')).addNotifications],
  ['registries', 'setup', 'Log in to image registries, and choose one for builds', async () => (await import('./commands/registries.js')).addRegistries],
  ['lb', 'setup', 'Run HAProxy in front of the services', async () => (await import('./commands/lb.js')).addLb],
  ['completion', 'setup', 'Print a completion script for a shell', async () => (await import('./commands/completion.js')).addCompletion],

  ['agents', 'hosts', 'List, drain and remove agents', async () => (await import('./commands/agents.js')).addAgents],
  ['members', 'hosts', 'List, add and remove masters', async () => (await import('./commands/members.js')).addMembers],
  ['network', 'hosts', 'Encrypt the traffic between hosts', async () => (await import('./commands/network.js')).addNetwork],

  ['volumes', 'data', 'List, create, copy and remove persistent volumes', async () => (await import('./commands/volumes.js')).addVolumes],
  ['backups', 'data', 'Turn backups on, and list, run and restore them', async () => (await import('./backups/index.js')).addBackups],

  ['roles', 'resources', 'Show the roles with their share, quota and use', async () => (await import('./commands/roles.js')).addRoles],
  ['quota', 'resources', 'List, set and remove the quotas of roles', async () => (await import('./commands/quota.js')).addQuota],
  ['weights', 'resources', 'List and set the weights of roles', async () => (await import('./commands/weights.js')).addWeights],
  ['reservations', 'resources', 'List, create and remove reservations', async () => (await import('./commands/reservations.js')).addReservations],
  ['reserve', 'resources', 'Reserve resources of an agent for a role', async () => (await import('./commands/reservations.js')).addReservations],
  ['unreserve', 'resources', 'Undo a reservation', async () => (await import('./commands/reservations.js')).addReservations],

  ['whoami', 'access', 'Show who you are, and what you may do', async () => (await import('./access/whoami.js')).addWhoAmI],
  ['tokens', 'access', 'List, create and remove tokens', async () => (await import('./access/tokens.js')).addTokens],
  ['policies', 'access', 'List, apply and remove policies', async () => (await import('./access/policies.js')).addPolicies],
  ['join-tokens', 'access', 'List, create and remove the tokens for new hosts', async () => (await import('./commands/join-tokens.js')).addJoinTokens],
  ['certificates', 'access', 'Issue and revoke certificates', async () => (await import('./commands/certificates.js')).addCertificates],
  ['audit', 'access', 'Show who changed what, and who was refused', async () => (await import('./commands/audit.js')).addAudit],

  ['frameworks', 'compatibility', 'List, show and remove Mesos frameworks', async () => (await import('./commands/frameworks.js')).addFrameworks],
  ['zk', 'compatibility', 'Read and write znodes', async () => (await import('./commands/zk.js')).addZk],
  ['driver', 'compatibility', 'Build the Java driver that replaces libmesos', async () => (await import('./commands/driver.js')).addDriver],

  ['sample', 'hidden', 'Run the sample scheduler', async () => (await import('./commands/sample.js')).addSample],
  ['__complete', 'hidden', 'Complete a command line', async () => (await import('./commands/completion.js')).addCompletion],
];

export const CLIENT_SET: CommandSet = { rows: CLIENT_COMMANDS, variables: CLIENT_VARIABLES };
