import type { CliIo } from '../io.js';

/** Variables that the client commands read. */
export const CLIENT_VARIABLES = [
  'TEPUI_CONTEXT',
  'TEPUI_MASTERS',
  'TEPUI_TIMEOUT',
  'TEPUI_TOKEN',
  'TEPUI_ALLOW_PLAINTEXT_TOKEN',
  'TEPUI_TLS_CA',
  'TEPUI_TLS_CERT',
  'TEPUI_TLS_KEY',
  'TEPUI_ZK_SERVERS',
  'TEPUI_ZK_AUTH',
  'TEPUI_ZK_AUTH_FILE',
] as const;

/** Set for tasks by the agent, for processes of `dev`, and by `lock`: present where a command runs inside one. */
const SURROUNDINGS = [
  'TEPUI_AGENT_ID',
  'TEPUI_FRAMEWORK_ID',
  'TEPUI_TASK_ID',
  'TEPUI_RUN_ID',
  'TEPUI_PROGRAM',
  'TEPUI_HOST_IP',
  'TEPUI_SERVICE',
  'TEPUI_VERSION',
  'TEPUI_INSTANCE_ID',
  'TEPUI_INSTANCE_NAME',
  'TEPUI_ORDINAL',
  'TEPUI_JOB',
  'TEPUI_JOB_RUN',
  'TEPUI_JOB_DUE',
  'TEPUI_JOB_INDEX',
  'TEPUI_JOB_COUNT',
  'TEPUI_JOB_ATTEMPT',
  'TEPUI_LIFELINE_FD',
  'TEPUI_LOCK_TOKEN',
  'TEPUI_LOCK_CONTENDER',
  'TEPUI_LOCK_INHERITANCE',
];

/** Also set for tasks, and once more for each named port. */
const PEER_LISTS = /^TEPUI_(?:GANG_)?PEERS(?:_|$)/;

export function unknownVariables(env: CliIo['env'], known: readonly string[]): string[] {
  return Object.keys(env)
    .filter((name) => name.startsWith('TEPUI_') && !known.includes(name) && !SURROUNDINGS.includes(name))
    .filter((name) => !PEER_LISTS.test(name))
    .sort();
}
