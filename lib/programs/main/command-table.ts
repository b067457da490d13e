import { CLIENT_SET, type CommandRow, type CommandSet } from '../../interfaces/cli/program/index.js';
import { AGENT_FLAGS, MASTER_FLAGS, SHARED_FLAGS } from './process-flags.js';

/** The top-level commands whose code `lib/interfaces/cli` may not import. */
// prettier-ignore
export const HOST_COMMANDS: readonly CommandRow[] = [
  ['dev', 'setup', 'Run a local cluster', async () => (await import('./commands.js')).addProcessCommands],
  ['init', 'setup', 'Create a secure cluster, and run its first master', async () => (await import('../setup/commands.js')).addSetupCommands],
  ['join', 'setup', 'Add this host to a cluster', async () => (await import('../setup/commands.js')).addSetupCommands],

  ['master', 'hosts', 'Run a master', async () => (await import('./commands.js')).addProcessCommands],
  ['agent', 'hosts', 'Run an agent', async () => (await import('./commands.js')).addProcessCommands],
  ['upgrade-check', 'hosts', 'Check that a master or agent can restart now', async () => (await import('../../interfaces/cli/index.js')).addUpgradeCheck],
  ['upgrade-host', 'hosts', 'Upgrade this host as soon as that is safe', async () => (await import('../setup/lifecycle/commands.js')).addLifecycleCommands],
  ['reboot-host', 'hosts', 'Reboot this host as soon as that is safe', async () => (await import('../setup/lifecycle/commands.js')).addLifecycleCommands],
  ['leave', 'hosts', 'Take this host out of its cluster', async () => (await import('../setup/lifecycle/commands.js')).addLifecycleCommands],
  ['config', 'hosts', 'Check, print, extend or import a configuration', async () => (await import('./commands.js')).addProcessCommands],
  ['firewall', 'hosts', 'List what this host exposes, and print rules', async () => (await import('../setup/firewall/command.js')).addFirewall],

  ['keys', 'access', "List, rotate, export and import the cluster's keys", async () => (await import('../setup/commands.js')).addSetupCommands],

  ['import', 'compatibility', "Move over from Marathon, Chronos or ZooKeeper", async () => (await import('../import/command.js')).addImportCommand],
  ['export', 'compatibility', 'Move back to ZooKeeper', async () => (await import('../export/command.js')).addExportCommand],

  ['snapshot', 'recovery', "Save and restore the masters' state, not volumes", async () => (await import('../offline/commands.js')).addOfflineCommands],
  ['recover', 'recovery', 'Recover a cluster that has lost its quorum', async () => (await import('../offline/commands.js')).addOfflineCommands],
  ['state', 'recovery', 'Print the state of a stopped master or a snapshot', async () => (await import('../offline/commands.js')).addOfflineCommands],
  ['log', 'recovery', 'Print the Raft log of a stopped master', async () => (await import('../offline/commands.js')).addOfflineCommands],
  ['chaos', 'recovery', 'Inject faults, and check what clients saw', async () => (await import('./chaos-commands.js')).addChaos],
];

export const ALL_COMMANDS: CommandSet = {
  rows: [...HOST_COMMANDS, ...CLIENT_SET.rows],
  variables: [
    ...CLIENT_SET.variables,
    ...[...SHARED_FLAGS, ...MASTER_FLAGS, ...AGENT_FLAGS].map(([, variable]) => variable),
  ],
};
