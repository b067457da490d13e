import { setTimeout as delay } from 'node:timers/promises';
import type { Command } from 'commander';
import { TepuiError } from '../../../base/primitives/index.js';
import { isRouteFailing } from '../../../workloads/display/index.js';
import { routesService, type api } from '../../../protocol/wire/index.js';
import { addClientFlags, type Context, type CommandRunner } from '../context.js';
import { EXIT } from '../exit.js';
import { addList } from '../nouns.js';
import { printable, table } from '../table.js';
import { asAction } from '../verb.js';
import { withOperator } from './with-operator.js';

const { methods } = routesService;
const SWITCH_MS = 30_000;
const POLL_MS = 200;
const COLUMNS = [
  ...['URL', 'SERVICE', 'STATE', 'CERTIFICATE'].map((title) => ({ title })),
  ...['READY', 'REQUESTS (5M)', '4XX', '5XX'].map((title) => ({ title, right: true })),
  { title: 'RULES', optional: true },
];

export function addRoutes(program: Command, run: CommandRunner): void {
  const command = program
    .command('routes')
    .description('List the URLs of services, with their requests and errors in the last five minutes');
  addList(command, run, (context) => list(context, ''));
  const show = addClientFlags(command.command('show').description('List the routes of one service'));
  show.argument('<service>', 'its name').action(asAction(run, list));
  const verb = addClientFlags(
    command
      .command('maintenance')
      .description("Switch the maintenance page of a service's HTTP routes; its instances keep running"),
  );
  verb.argument('<service>', 'its name').argument('<state>', 'on or off').action(asAction(run, maintenance));
}

function warn({ io }: Context, warnings: readonly string[]): void {
  for (const text of new Set(warnings)) io.err(`tepui: warning: ${printable(text)}\n`);
}

function routeState(route: api.RouteStatus, hasGaps: boolean): string {
  if (route.closed !== '') return 'closed';
  if (route.maintenance) return 'maintenance';
  if (route.balancers === 0) return hasGaps ? 'unknown' : 'no-balancer';
  if (route.ready === 0 && route.redirect_to === '') return 'no-instances';
  if (route.lacks_certificate) return 'no-certificate';
  return isRouteFailing(route.recent) ? 'failing' : 'serving';
}

function list(context: Context, service: string): Promise<void> {
  return withOperator(context, async (operator) => {
    const { routes, gaps } = await operator.invoke(methods.listRoutes, { service });
    const items = routes.map((one) => ({
      url: one.url,
      service: one.service,
      port: one.port_name,
      state: routeState(one, gaps.length > 0),
      certificate:
        one.certificate_source === ''
          ? null
          : {
              source: one.certificate_source,
              secret: one.certificate_secret || null,
              state: one.certificate_state,
            },
      guards: one.guards,
      redirectTo: one.redirect_to || null,
      ready: one.ready,
      instances: one.instances,
      maintenance: one.maintenance,
      balancers: one.balancers,
      requests: one.recent?.requests ?? null,
      clientErrors: one.recent?.client_errors ?? null,
      serverErrors: one.recent?.server_errors ?? null,
    }));
    const rows = items.map(({ certificate, ...one }) => [
      one.url,
      one.service,
      one.state,
      certificate === null ? '-' : `${certificate.secret ?? certificate.source} (${certificate.state})`,
      `${one.ready}/${one.instances}`,
      ...[one.requests, one.clientErrors, one.serverErrors].map((count) => String(count ?? '-')),
      one.redirectTo === null ? one.guards.join(', ') : `redirect to ${one.redirectTo}`,
    ]);
    context.print({ items, gaps }, () =>
      items.length === 0
        ? 'there are no routes; the key `lb` on a port of a service adds one\n'
        : table(COLUMNS, rows),
    );
    warn(context, [
      ...gaps,
      ...routes.flatMap(({ url, closed }) => (closed === '' ? [] : `${url} is closed: ${closed}`)),
      ...items
        .filter(({ state }) => state === 'failing')
        .map(
          (one) =>
            `${one.url} answers 5xx; check that ${one.service} listens on its port ${one.port}, and read its logs`,
        ),
      ...routes.flatMap((one) => one.faults.map((text) => `${one.service}: ${text}`)),
    ]);
  });
}

function isSwitched({ routes }: api.ListRoutesReply): boolean {
  return routes.every(
    (one) => one.closed !== '' || one.balancers_in_maintenance === (one.maintenance ? one.balancers : 0),
  );
}

/** It waits for the load balancers, so that a script can start its migration next. */
async function maintenance(context: Context, service: string, state: string): Promise<number> {
  if (state !== 'on' && state !== 'off')
    throw new TepuiError('USAGE', `the state must be on or off, not ${JSON.stringify(state)}`);
  return withOperator(context, async (operator) => {
    const on = state === 'on';
    const { changed } = await operator.invoke(methods.setMaintenance, { service, on });
    const deadlineMs = performance.now() + SWITCH_MS;
    let listed = await operator.invoke(methods.listRoutes, { service });
    while (!isSwitched(listed) && performance.now() < deadlineMs) {
      await delay(POLL_MS);
      listed = await operator.invoke(methods.listRoutes, { service });
    }
    const { routes, gaps } = listed;
    const doubts = [...gaps];
    if (!isSwitched(listed))
      doubts.push(`a load balancer has not switched within ${SWITCH_MS / 1000} s; its own output says why`);
    if (gaps.length === 0 && routes.every(({ balancers }) => balancers === 0))
      doubts.push(`no load balancer serves ${service}`);
    const confirmed = doubts.length === 0;
    context.print(
      { service, maintenance: on, changed, confirmed },
      () =>
        `maintenance of ${service} is ${changed ? '' : 'already '}${state}${confirmed ? '' : ', but not confirmed by every load balancer'}\n`,
    );
    const open = on ? routes.filter((one) => !one.maintenance) : [];
    warn(context, [
      ...doubts,
      ...open.map(({ url }) => `${url} stays open, since TCP has no maintenance page`),
    ]);
    return isSwitched(listed) && gaps.length === 0 ? EXIT.done : EXIT.endedBadly;
  });
}
