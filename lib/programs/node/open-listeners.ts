// Decides whom a master's listeners serve while they ask for no credentials.
import { localUserCheck } from '../../agent/control/local-users/index.js';
import { TepuiError, type Logger } from '../../base/primitives/index.js';
import { resolveLocalUsers } from '../../base/tools/index.js';
import type { ConnectionCheck } from '../../protocol/net/index.js';
import { isLoopback } from './addresses.js';
import { LISTENERS, type ListenerName, listenOf } from './config/listeners.js';
import type { MasterConfig } from './config/master-config.js';
import { findTaskSockets, type TaskSocketSource } from './task-sockets.js';

/** The check for each listener that serves only some users of this host. */
export type LocalUserChecks = Partial<Record<ListenerName, ConnectionCheck>>;

/** Throws CONFIG if other hosts could use a listener without credentials, unless the operator has opened it. Returns warnings. */
export function checkOpenListeners(config: MasterConfig): string[] {
  resolveLocalUsers(config.localUsers);
  const listen = listenOf(config);
  const exposed = LISTENERS.filter((name) => {
    const address = listen[name];
    return address !== null && !isLoopback(address) && !needsCredentials(config, name);
  });
  const closed = exposed.filter((name) => !isOpened(config, name));
  if (closed.length === 0)
    return exposed.map((name) => `openListeners: anyone who reaches ${listen[name]} needs no credentials`);
  const auth = config.auth === undefined ? 'auth' : 'auth.mode to enforce';
  const keys = new Set(closed.map((name) => (name === 'peer' ? 'tls' : auth)));
  const names = [...new Set([...config.openListeners, ...closed])];
  throw new TepuiError(
    'CONFIG',
    `${closed.map((name) => `listen.${name}`).join(', ')} can be reached from outside without credentials: set ${[...keys].join(' and ')}, or serve everybody with openListeners: [${names.join(', ')}]`,
  );
}

/** The mode `log` serves every call, so it protects no listener. */
function needsCredentials({ tls, auth }: MasterConfig, name: ListenerName): boolean {
  return name === 'peer' ? tls !== undefined : auth?.mode === 'enforce';
}

function isOpened({ openListeners, http }: MasterConfig, name: ListenerName): boolean {
  return openListeners.includes(name) || (name === 'http' && http.open);
}

export function localUserChecks(
  config: MasterConfig,
  source: () => TaskSocketSource,
  logger: Logger,
): LocalUserChecks {
  const uids = resolveLocalUsers(config.localUsers);
  if (uids === null) return {};
  const [forMasters, forClients] = [
    localUserCheck({ uids, logger }),
    localUserCheck({ uids, ofTasks: (sockets) => findTaskSockets(source(), sockets), logger }),
  ];
  const listen = listenOf(config);
  const checks: LocalUserChecks = {};
  for (const name of LISTENERS) {
    const address = listen[name];
    if (address === null || !isLoopback(address) || needsCredentials(config, name) || isOpened(config, name))
      continue;
    checks[name] = name === 'peer' ? forMasters : forClients;
  }
  return checks;
}
