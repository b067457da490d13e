import type { Command } from 'commander';
import { TepuiError } from '../../../base/primitives/index.js';
import {
  withGroupRoutes,
  listenFault,
  renderConfig,
  planBalancer,
  takeOver,
  withIpv6,
} from '../../../platform/discovery/balancer/index.js';
import { parseAddress } from '../../../protocol/net/index.js';
import { discoveryService, type api } from '../../../protocol/wire/index.js';
import { addClientFlags, collect, type Context, type CommandRunner } from '../context.js';
import { EXIT } from '../exit.js';
import { addEntryFlags, checkEntryFlags, forwardingSettings, ipv6ListenAddress } from '../lb/entry.js';
import { SYSTEM_HAPROXY, httpsPortOf, settingsOf, stopSettings, type LbFlags } from '../lb/settings.js';
import { labelReporter } from '../lb/reports.js';
import { serve } from '../lb/serve.js';
import { asAction } from '../verb.js';
import { withOperator } from './with-operator.js';

type Service = api.DiscoveredService;

export function addLb(program: Command, run: CommandRunner): void {
  const command = addClientFlags(
    program
      .command('lb')
      .description('Run HAProxy, and route to the ready instances of every service port that has `lb`'),
  )
    .option(
      '--listen <address>',
      'the shared HTTP port; services with a port of their own get the same host',
      '127.0.0.1:8080',
    )
    .option(
      '--https-port <port>',
      'also serve HTTPS on this port of the same host, for routes with `lb.certificate` or `lb.acme`',
    )
    .option('--label <key=value>', 'only services with this label; may be repeated', collect)
    .option(
      '--group <name>',
      "serve the Marathon apps with this HAPROXY_GROUP and no others, as marathon-lb does; '*' is all; may be repeated",
      collect,
    )
    .option(
      '--include <file>',
      'a file of further HAProxy sections, such as a statistics page; may be repeated',
      collect,
    )
    .option(
      '--haproxy <program>',
      `HAProxy 2.6 or later (default: ${SYSTEM_HAPROXY}, else haproxy on the PATH)`,
    )
    .option(
      '--state-file <file>',
      'where the last routes, and beside it the certificates and the access log, are kept, to start from while no master answers (default: below ~/.local/state/tepui/lb)',
    )
    .option(
      '--no-saved-keys',
      'save no certificates or password digests, so that their routes need a master at each start',
    )
    .option('--status-file <file>', 'keep a JSON list there of the routes, and why any is left out')
    .option(
      '--on-demand',
      'open the ports of --listen and --https-port only while a route needs them, and go on if another program has them',
    )
    .option(
      '--learn-masters',
      'also turn to masters that have joined since, at the addresses that they advertise',
    )
    .option(
      '--ready-port <port>',
      'also answer readiness checks, over HTTP or TCP, on this port of the same host',
    )
    .option(
      '--stop-delay <duration>',
      'at a stop, go on serving for this long while the readiness check fails; only if that was checked in the last five minutes',
      '5s',
    )
    .option('--stop-grace <duration>', 'then give open connections this long to finish', '5s')
    .option('--print', "print HAProxy's configuration, and exit");
  addEntryFlags(command).action(asAction(run, lb));
}

function lb(context: Context<LbFlags>): Promise<number> {
  const { listen, label = [], group = [], print, onDemand } = context.flags;
  if (!/^(?:[\d.]+|\[[\da-f:]+\]):\d{1,5}$/i.test(listen) || listen.endsWith(':0')) {
    throw new TepuiError(
      'USAGE',
      `--listen must be an IP address and a port, such as 0.0.0.0:80, not ${JSON.stringify(listen)}`,
    );
  }
  const { host, port } = parseAddress(listen);
  const httpsPort = httpsPortOf(context.flags);
  stopSettings(context.flags);
  checkEntryFlags(context.flags);
  if (group.some((name) => !/^[^,\s](?:[^,]*[^,\s])?$/.test(name)))
    throw new TepuiError('USAGE', '--group must be one name, such as external; repeat it for several');
  const labelled = selector(label);
  const sharedPorts = [port, httpsPort ?? []].flat();
  const selected = (service: Service): Service[] =>
    labelled(service).map((one) => withGroupRoutes(one, group, sharedPorts));
  return withOperator(context, async (operator) => {
    if (print === true) {
      const services = (await operator.invoke(discoveryService.methods.list, {})).services.flatMap(selected);
      labelReporter(context)(services);
      const plan = planBalancer(services, { host, sharedPort: port, onDemand });
      const ipv6Address = ipv6ListenAddress(context.flags);
      const config = renderConfig(
        ipv6Address === undefined ? plan : withIpv6(plan, ipv6Address),
        listen.replace(/:\d+$/, ''),
        null,
        forwardingSettings(context.flags),
      );
      context.print({ config }, () => config);
      return EXIT.done;
    }
    if (onDemand === true) return serve(context, operator, selected, null);
    const fault = await listenFault(host, port);
    const leftover = fault === null ? null : await takeOver(listen, settingsOf(context));
    if (fault !== null && leftover === null)
      throw new TepuiError(
        'PORT_IN_USE',
        `cannot listen on ${listen}: ${fault}; choose another with --listen`,
      );
    const isOwn =
      httpsPort === undefined || leftover?.inheritedListeners.some((one) => one.port === httpsPort) === true;
    const httpsFault = isOwn ? null : await listenFault(host, httpsPort);
    if (httpsFault !== null)
      throw new TepuiError(
        'PORT_IN_USE',
        `cannot listen on port ${httpsPort}: ${httpsFault}; choose another with --https-port`,
      );
    return serve(context, operator, selected, leftover);
  });
}

/** Gives a service with the ports of those of its versions that have the labels; nothing if none has them. */
function selector(labels: readonly string[]): (service: Service) => Service[] {
  const pairs = labels.map((text) => {
    const [, key, value] = /^([^=]+)=(.*)$/s.exec(text) ?? [];
    if (key === undefined)
      throw new TepuiError('USAGE', `--label must be KEY=VALUE, not ${JSON.stringify(text)}`);
    return [key, value] as const;
  });
  const matches = (version: api.DiscoveredServiceEarlier): boolean =>
    pairs.every(([key, value]) => version.labels[key] === value);
  const narrowed = <T extends api.DiscoveredServiceEarlier>(version: T): T =>
    matches(version) ? version : { ...version, ports: [] };
  return (service) =>
    [service, ...service.earlier].some(matches)
      ? [{ ...narrowed(service), earlier: service.earlier.map(narrowed) }]
      : [];
}
