/** `tepui logs --access`. */
import { setTimeout as delay } from 'node:timers/promises';
import { TepuiError } from '../../../base/primitives/index.js';
import { formatRequest } from '../../../workloads/display/index.js';
import type { MergeOptions, Operator } from '../../../client/index.js';
import { discoveryService, routesService, type api } from '../../../protocol/wire/index.js';
import type { Context } from '../context.js';
import { EXIT } from '../exit.js';
import { printable } from '../table.js';
import { AccessMerge, type MergedEntry, type ServicePage } from './access-merge.js';

const POLL_MS = 1000;
export const PASSING_FAULTS: readonly string[] = ['NO_LEADER', 'UNREACHABLE', 'DEADLINE', 'OVERLOADED'];

export async function printAccessLog(
  context: Context,
  operator: Operator,
  name: string,
  options: MergeOptions,
): Promise<number> {
  const { follow = false, tailLines, sinceMs = 0 } = options;
  const services = await findServices(operator, name);
  const warned = new Set<string>();
  const warn = (text: string): void => {
    if (!warned.has(text)) context.io.err(`tepui: warning: ${printable(text)}\n`);
    warned.add(text);
  };
  let isUnanswered = false;
  const merge = new AccessMerge();
  const startedMs = Date.now();
  let start: Pick<api.ReadAccessLogRequest, 'since_ms' | 'tail'> = {
    since_ms: Math.max(0, Math.floor(sinceMs)),
    ...(tailLines !== undefined && { tail: tailLines }),
  };
  const read = async (service: string): Promise<ServicePage[]> => {
    const request = { service, offsets: merge.offsetsOf(service), ...start };
    const { pages, gaps } = await operator
      .invoke(routesService.methods.readAccessLog, request)
      .catch((error: TepuiError) => {
        if (!follow || !PASSING_FAULTS.includes(error.code)) throw error;
        return { pages: [] as api.AccessLogPage[], gaps: [error.message] };
      });
    for (const gap of gaps) warn(gap);
    isUnanswered ||= (pages.length === 0 || gaps.length > 0) && !follow;
    if (pages.length + gaps.length === 0)
      warn('no load balancer is connected, and only they keep access logs');
    return pages.map((page) => ({ ...page, service }));
  };
  let held: MergedEntry[] = [];
  while (options.signal?.aborted !== true) {
    const { entries, isDone, hasLost } = merge.take((await Promise.all(services.map(read))).flat());
    if (hasLost) warn('some lines were deleted before they could be read');
    held = start.tail === undefined ? entries : [...held, ...entries].slice(-start.tail);
    if (start.tail !== undefined && !isDone) continue;
    context.io.out(held.map((one) => `${context.json ? JSON.stringify(one) : formatEntry(one)}\n`).join(''));
    await context.io.outDrained();
    if (!isDone) continue;
    if (!follow) break;
    // For a load balancer that connects later.
    if (start.tail !== undefined) start = { since_ms: startedMs };
    await delay(POLL_MS);
  }
  return isUnanswered ? EXIT.endedBadly : EXIT.done;
}

/** The service, or those of the group that have ports. The masters say what is wrong with any other name. */
async function findServices(operator: Operator, written: string): Promise<string[]> {
  const name = written.replace(/^\//, '');
  const { services } = await operator.invoke(discoveryService.methods.list, {});
  if (services.some((one) => one.name === name)) return [name];
  const group = services.filter(
    (one) => one.name.startsWith(name.replace(/\/?$/, '/')) && one.ports.length > 0,
  );
  if (group.length === 0 && name.endsWith('/'))
    throw new TepuiError(
      'UNKNOWN_SERVICE',
      `no service in ${JSON.stringify(name)} has a route; \`tepui routes\` lists them`,
    );
  return group.length === 0 ? [name] : group.map((one) => one.name);
}

/** Throws unless the name is that of a service or group whose access log the caller may read. */
export async function checkAccessLog(operator: Operator, name: string): Promise<void> {
  const reads = (await findServices(operator, name)).map((service) =>
    operator.invoke(routesService.methods.readAccessLog, { service, tail: 0 }),
  );
  await Promise.any(reads).catch(() => reads[0]);
  const { routes } = await operator.invoke(routesService.methods.listRoutes, {});
  const group = name.replace(/^\//, '').replace(/\/?$/, '/');
  if (!routes.some(({ service }) => `${service}/`.startsWith(group)))
    throw new TepuiError(
      'USAGE',
      `${name} has no route, and so no access log; \`tepui routes\` lists the routes`,
    );
}

export function formatEntry(entry: MergedEntry): string {
  return printable(`${new Date(entry.timeMs).toISOString()} ${entry.service} ${formatRequest(entry)}`);
}
