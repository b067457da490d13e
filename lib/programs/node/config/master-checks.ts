import type { z } from 'zod';
import { timeoutProblem, tlsProblems } from './zookeeper.js';
import { HEARTBEATS_PER_ELECTION } from './timing.js';
import { OFF, OPTIONAL_LISTENERS, type MasterListeners } from './listeners.js';
import type { MasterConfig } from './master-config.js';

/** Reports the faults of a master's configuration that involve more than one key. */
export function checkAcrossKeys(config: MasterConfig, context: z.RefinementCtx): void {
  const { id: own, members, timing } = config;
  const wrong = (path: string[], message: string): void => {
    context.addIssue({ code: 'custom', path, message });
  };
  const founds = Object.keys(members).length > 0;
  if (founds && members[own] === undefined) wrong(['members'], `must name this member too, ${own}`);
  const addresses = Object.values(members);
  const twice = addresses.find((one, i) => addresses.indexOf(one) !== i);
  if (twice !== undefined) wrong(['members'], `two members have the address ${twice}`);
  if (timing.heartbeatMs < timing.tickMs) {
    wrong(['timing', 'heartbeatMs'], `${timing.heartbeatMs} is below tickMs, ${timing.tickMs}`);
  }
  const least = HEARTBEATS_PER_ELECTION * timing.heartbeatMs;
  if (timing.electionMs < least) {
    const why = `${HEARTBEATS_PER_ELECTION} times heartbeatMs (${timing.heartbeatMs})`;
    wrong(['timing', 'electionMs'], `${timing.electionMs} is below ${least}, ${why}`);
  }
  const given = { zookeeperPlain: OFF, zookeeperTls: OFF, ...config.listen };
  const isOff = (listener: keyof MasterListeners): boolean => given[listener] === OFF;
  for (const listener of OPTIONAL_LISTENERS) {
    if (!isOff(listener) || config.advertise[listener] === undefined) continue;
    wrong(['advertise', listener], `is of no use while listen.${listener} is ${OFF}`);
  }
  if (!isOff('zookeeper') || !isOff('zookeeperPlain') || !isOff('zookeeperTls')) {
    const why = timeoutProblem(config.zookeeper, timing);
    if (why !== null) wrong(['zookeeper', 'minSessionTimeoutMs'], why);
  }
  for (const key of ['authenticator', 'authorizer'] as const) {
    if (config.modules?.[key] !== undefined && config.auth === undefined)
      wrong(['modules', key], 'needs auth');
  }
  for (const key of ['lifetimeMs', 'names'] as const) {
    if (config.tls?.[key] !== undefined && config.tls.managed !== true)
      wrong(['tls', key], 'needs tls.managed');
  }
  const ports = { plain: !isOff('zookeeperPlain'), tls: !isOff('zookeeperTls') };
  for (const [key, why] of tlsProblems(config.zookeeper, ports, config.tls !== undefined))
    wrong(key.split('.'), why);
  if ((timing.leaseMs ?? 0) > timing.electionMs) {
    const why = `electionMs (${timing.electionMs}): every failover would wait for it`;
    wrong(['timing', 'leaseMs'], `${timing.leaseMs} is above ${why}`);
  }
}
