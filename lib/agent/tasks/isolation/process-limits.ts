import { toMilliseconds } from '../../../protocol/wire/index.js';
import type { SpawnOrder } from '../supervisor/port.js';
import { exceedsOwnLimit, hasRlimit, type Rlimit } from '../../common/platform/rlimits.js';
import type { Container, Isolator } from './types.js';

/**
 * Applies `rlimit_info` and `max_completion_time`. A framework asks for these explicitly, so they apply even with
 * enforcement off.
 */
export const processLimitsIsolator: Isolator = {
  prepare: (container, order) => {
    const time = container.task?.max_completion_time;
    return {
      ...withRlimits(container, order),
      ...(time === undefined ? {} : { maxRunMs: toMilliseconds(time) }),
    };
  },
  enter: withRlimits,
};

function withRlimits({ task, executor }: Container, order: SpawnOrder): SpawnOrder {
  const given = (task ?? executor)?.container?.rlimit_info?.rlimits ?? [];
  const rlimits = given.map(({ type = 'UNKNOWN', ...values }): Rlimit => {
    const name = type.replace('RLMT_', '');
    if (!hasRlimit(name)) throw new Error(`this host has no rlimit ${type}; remove it from rlimit_info`);
    const limit = { name, ...values };
    if (order.limited === true && exceedsOwnLimit(limit))
      throw new Error(
        `${type} is above the agent's own hard limit; lower it, or allow \`privileged\` in the policy of whoever launches it`,
      );
    return limit;
  });
  return rlimits.length === 0 ? order : { ...order, rlimits };
}
