// Decides whom a master's listeners serve while they ask for no credentials.
import { LocalUserGate, hasSandboxIn, resolveLocalUsers } from '../../agent/control/local-users/index.js';
import { TepuiError, type Logger } from '../../base/primitives/index.js';
import type { StateMachine } from '../../consensus/state/index.js';
import type { ConnectionCheck } from '../../protocol/net/index.js';
import { isLoopback } from './addresses.js';
import { listenOf } from './config/listeners.js';
import { LISTENERS, type ListenerName, type MasterConfig } from './config/schema.js';

/** The check for each listener that serves only some users of this host. */
export type LocalUserChecks = Partial<Record<ListenerName, ConnectionCheck>>;

/** Throws CONFIG if other hosts could use a listener without credentials, unless the operator has opened it. Returns warnings. */
export function checkOpenListeners(config: MasterConfig): string[] {
  resolveLocalUsers(config.localUsers);
  const listen = listenOf(config);
  const exposed = LISTENERS.filter((name) => {
    const address = listen[name];
    const protection = name === 'peer' ? config.tls : config.auth;
    return address !== null && !isLoopback(address) && protection === undefined;
  });
  const closed = exposed.filter((name) => !isOpened(config, name));
  if (closed.length === 0)
    return exposed.map((name) => `openListeners: anyone who reaches ${listen[name]} needs no credentials`);
  const keys = new Set(closed.map((name) => (name === 'peer' ? 'tls' : 'auth')));
  const names = [...new Set([...config.openListeners, ...closed])];
  throw new TepuiError(
    'CONFIG',
    `${closed.map((name) => `listen.${name}`).join(', ')} can be reached from outside without credentials: set ${[...keys].join(' and ')}, or serve everybody with openListeners: [${names.join(', ')}]`,
  );
}

function isOpened({ openListeners, http }: MasterConfig, name: ListenerName): boolean {
  return openListeners.includes(name) || (name === 'http' && http.open);
}

export function localUserChecks(
  config: MasterConfig,
  state: () => StateMachine,
  logger: Logger,
): LocalUserChecks {
  const uids = resolveLocalUsers(config.localUsers);
  if (uids === null) return {};
  const isOwnAgent = async (dataDir: string): Promise<boolean> => {
    const { agents, tasks } = state();
    for (const { agentId } of agents.list())
      if (await hasSandboxIn(dataDir, tasks.ofAgent(agentId))) return true;
    return false;
  };
  const [forMasters, forClients] = [
    new LocalUserGate({ uids, logger }),
    new LocalUserGate({ uids, isOwnAgent, logger }),
  ];
  const listen = listenOf(config);
  const checks: LocalUserChecks = {};
  for (const name of LISTENERS) {
    const address = listen[name];
    // The mode `log` serves every call, so it must not open what was closed before it.
    const needsCredentials = name === 'peer' ? config.tls !== undefined : config.auth?.mode === 'enforce';
    if (address === null || !isLoopback(address) || needsCredentials || isOpened(config, name)) continue;
    checks[name] = (name === 'peer' ? forMasters : forClients).check;
  }
  return checks;
}
