import { TepuiError } from '../../../base/primitives/index.js';
import { MESOS_VERSION, RELAY_CHUNK_BYTES, type agent } from '../../../protocol/wire/index.js';
import { listFiles, readFile } from '../../tasks/logs/files.js';
import type { CallContext, CallScope } from './context.js';
import * as nested from './nested.js';
import {
  agentInfoOf,
  containersOf,
  executorsOf,
  flagsOf,
  frameworksOf,
  metricsOf,
  tasksOf,
} from './state.js';

type Answer = agent.Response | null;

interface Row<T extends agent.CallType> {
  readonly serve: (
    call: agent.Call & { readonly type: T },
    context: CallContext,
    scope: CallScope,
  ) => Answer | Promise<Answer>;
}

/** Refuses an ATTACH call through a master. Over HTTP, `api/agent-api.ts` streams these calls without using this table. */
function attach(): never {
  throw new TepuiError(
    'UNSUPPORTED',
    'through a master, use read_session and write_session instead of the ATTACH calls',
  );
}

/** The handler of each call of the agent API, for calls over HTTP and calls that a master relays. */
export const AGENT_CALLS: { readonly [T in agent.CallType]?: Row<T> } = {
  GET_HEALTH: { serve: ({ type }) => ({ type, get_health: { healthy: true } }) },
  GET_VERSION: {
    serve: ({ type }) => ({ type, get_version: { version_info: { version: MESOS_VERSION } } }),
  },
  GET_METRICS: {
    serve: ({ type }, context) => ({ type, get_metrics: { metrics: named(metricsOf(context)) } }),
  },
  GET_FLAGS: {
    serve: ({ type }, context) => ({ type, get_flags: { flags: named(flagsOf(context)) } }),
  },
  GET_AGENT: {
    serve: ({ type }, context) => ({ type, get_agent: { agent_info: agentInfoOf(context) } }),
  },
  GET_TASKS: { serve: ({ type }, context) => ({ type, get_tasks: tasksOf(context) }) },
  GET_EXECUTORS: {
    serve: ({ type }, context) => ({ type, get_executors: executorsOf(context) }),
  },
  GET_FRAMEWORKS: {
    serve: ({ type }, context) => ({ type, get_frameworks: frameworksOf(context) }),
  },
  GET_STATE: {
    serve: ({ type }, context) => ({
      type,
      get_state: {
        get_tasks: tasksOf(context),
        get_executors: executorsOf(context),
        get_frameworks: frameworksOf(context),
      },
    }),
  },
  GET_CONTAINERS: {
    serve: ({ type, get_containers }, context) => ({
      type,
      get_containers: { containers: containersOf(context, get_containers?.show_nested === true) },
    }),
  },
  // These two lists are always empty, since masters apply operations, and agents have no resource providers.
  GET_OPERATIONS: { serve: ({ type }) => ({ type, get_operations: {} }) },
  GET_RESOURCE_PROVIDERS: {
    serve: ({ type }) => ({ type, get_resource_providers: {} }),
  },
  LIST_FILES: {
    serve: async ({ type, list_files: { path } }, { locator }, { task }) => ({
      type,
      list_files: { file_infos: await listFiles(locator.resolve(path, task), path) },
    }),
  },
  READ_FILE: {
    serve: ({ type, read_file: { path, offset, length } }, { locator }, { task }) => {
      const { size, data } = readFile(
        locator.resolve(path, task),
        Number(offset),
        Math.min(Number(length ?? Infinity), RELAY_CHUNK_BYTES),
      );
      return { type, read_file: { size: String(size), data } };
    },
  },
  LAUNCH_CONTAINER: {
    serve: (call, ...rest) => nested.launch(call.launch_container, ...rest),
  },
  LAUNCH_NESTED_CONTAINER: {
    serve: (call, ...rest) => nested.launch(call.launch_nested_container, ...rest),
  },
  LAUNCH_NESTED_CONTAINER_SESSION: {
    serve: (call, ...rest) => nested.launch(call.launch_nested_container_session, ...rest, true),
  },
  WAIT_CONTAINER: {
    serve: async ({ type, wait_container }, ...rest) => ({
      type,
      wait_container: await nested.wait(wait_container, ...rest),
    }),
  },
  WAIT_NESTED_CONTAINER: {
    serve: async ({ type, wait_nested_container }, ...rest) => ({
      type,
      wait_nested_container: await nested.wait(wait_nested_container, ...rest),
    }),
  },
  KILL_CONTAINER: {
    serve: (call, ...rest) => nested.kill(call.kill_container, ...rest),
  },
  KILL_NESTED_CONTAINER: {
    serve: (call, ...rest) => nested.kill(call.kill_nested_container, ...rest),
  },
  REMOVE_CONTAINER: {
    serve: (call, ...rest) => nested.remove(call.remove_container, ...rest),
  },
  REMOVE_NESTED_CONTAINER: {
    serve: (call, ...rest) => nested.remove(call.remove_nested_container, ...rest),
  },
  ATTACH_CONTAINER_INPUT: { serve: attach },
  ATTACH_CONTAINER_OUTPUT: { serve: attach },
};

/** Returns the call's entry in `AGENT_CALLS`. Throws UNSUPPORTED if it has none. */
export function findCallHandler({ type }: agent.Call): Row<agent.CallType> {
  const row = AGENT_CALLS[type] as Row<agent.CallType> | undefined;
  if (row === undefined) throw new TepuiError('UNSUPPORTED', `agents do not implement the call ${type}`);
  return row;
}

function named<T>(values: Readonly<Record<string, T>>): { name: string; value: T }[] {
  return Object.entries(values).map(([name, value]) => ({ name, value }));
}
