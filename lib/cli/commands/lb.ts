import { createHash } from 'node:crypto';
import { existsSync, renameSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { homedir } from 'node:os';
import path from 'node:path';
import type { Command } from 'commander';
import { TepuiError } from '../../base/index.js';
import type { Operator } from '../../client/index.js';
import { CatalogueCopy, SYSTEM } from '../../client/internal/index.js';
import {
  Announcer,
  Balancer,
  Certificates,
  ServerHosts,
  inGroups,
  labelWarnings,
  listenFault,
  renderConfig,
  newHaproxy,
  planOf,
  Readiness,
  takeOver,
  ungroupedWarnings,
  type Haproxy,
  type HaproxySettings,
  type Plan,
} from '../../discovery/balancer/index.js';
import { parseAddress } from '../../net/index.js';
import { acmeService, authService, discoveryService, type api } from '../../wire/index.js';
import { addClientFlags, collect, type Context, type Run } from '../context.js';
import { durationFlag } from '../durations.js';
import { EXIT } from '../exit.js';
import { printable } from '../table.js';
import { addEntryFlags, checkEntryFlags, newFloatingAddress, type EntryFlags } from './lb-entry.js';
import { withOperator } from './with-operator.js';

interface LbFlags extends EntryFlags {
  readonly httpsPort?: string;
  readonly haproxy?: string;
  readonly include?: readonly string[];
  readonly label?: readonly string[];
  readonly group?: readonly string[];
  readonly stateFile?: string;
  readonly statusFile?: string;
  readonly savedKeys: boolean;
  readonly onDemand?: boolean;
  readonly learnMasters?: boolean;
  readonly readyPort?: string;
  readonly stopDelay: string;
  readonly stopGrace: string;
  readonly print?: boolean;
}

type Service = api.DiscoveredService;

/** Debian's place, which is not on the PATH of ordinary users. */
const SYSTEM_HAPROXY = '/usr/sbin/haproxy';
/** How often a change that failed is tried again, and a stopped HAProxy started. The saved routes wait as long for newer ones. */
const RETRY_MS = 2000;
const LEARN_MS = 30_000;
const DENIALS: readonly string[] = ['UNAUTHENTICATED', 'PERMISSION_DENIED'];
const DENIED_RETRY_MS = 5000;
const DAY_MS = 86_400_000;
const EXPIRY_NOTICE_MS = 14 * DAY_MS;

export function addLb(program: Command, run: Run): void {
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
      'where the last routes, and beside it the certificates, are kept, to start from while no master answers (default: below ~/.local/state/tepui/lb)',
    )
    .option('--no-saved-keys', 'save no certificates, so that HTTPS needs a master at each start')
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
  addEntryFlags(command).action((flags: LbFlags) => run(flags, lb));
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
    labelled(service).map((one) => inGroups(one, group, sharedPorts));
  return withOperator(context, async (operator) => {
    if (print === true) {
      const services = (await operator.invoke(discoveryService.methods.list, {})).services.flatMap(selected);
      labelReporter(context)(services);
      const config = renderConfig(
        planOf(services, { host, sharedPort: port, onDemand }),
        listen.replace(/:\d+$/, ''),
        null,
        context.flags.proxyFrom,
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

function httpsPortOf({ httpsPort: text, listen, print }: LbFlags): number | undefined {
  if (text === undefined) return undefined;
  const port = Number(text);
  if (!/^\d+$/.test(text) || port < 1 || port > 65_535 || port === parseAddress(listen).port)
    throw new TepuiError(
      'USAGE',
      `--https-port must be a port other than that of --listen, such as 443, not ${JSON.stringify(text)}`,
    );
  if (print === true)
    throw new TepuiError('USAGE', '--print writes no certificates, so it does not go with --https-port');
  return port;
}

/** Throws USAGE. */
function stopSettings(flags: LbFlags): { delayMs: number; graceMs: number; readyPort: number | undefined } {
  const { readyPort: text, listen, httpsPort } = flags;
  const port = Number(text);
  const isTaken = port === parseAddress(listen).port || port === Number(httpsPort);
  if (text !== undefined && (!/^\d+$/.test(text) || port < 1 || port > 65_535 || isTaken))
    throw new TepuiError(
      'USAGE',
      `--ready-port must be a port other than those of --listen and --https-port, such as 8404, not ${JSON.stringify(text)}`,
    );
  return {
    delayMs: durationFlag('--stop-delay', flags.stopDelay),
    graceMs: durationFlag('--stop-grace', flags.stopGrace),
    readyPort: text === undefined ? undefined : port,
  };
}

function settingsOf({ flags, io }: Context<LbFlags>): HaproxySettings {
  return {
    program: flags.haproxy ?? (existsSync(SYSTEM_HAPROXY) ? SYSTEM_HAPROXY : 'haproxy'),
    includes: flags.include ?? [],
    onOutput: (text) => io.err(alertsOf(text)),
  };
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

/** One file for each address and choice of services in each cluster. */
function savedRoutesFile(context: Context<LbFlags>): string {
  const { stateFile, listen, label = [] } = context.flags;
  if (stateFile !== undefined) return stateFile;
  const { XDG_STATE_HOME: state, HOME: home } = context.io.env;
  const key = JSON.stringify([context.addresses('masters').toSorted(), listen, label.toSorted()]);
  const name = createHash('sha256').update(key).digest('hex').slice(0, 16);
  return path.join(state || path.join(home || homedir(), '.local', 'state'), 'tepui', 'lb', name);
}

/** While no master answers, HAProxy keeps the routes that it has. */
async function serve(
  context: Context<LbFlags>,
  operator: Operator,
  selected: (service: Service) => Service[],
  leftover: Haproxy | null,
): Promise<number> {
  const { io, flags } = context;
  const warn = (text: string): void => io.err(`tepui: warning: ${printable(text)}\n`);
  const copy = new CatalogueCopy(savedRoutesFile(context), warn);
  const hasSaved = await copy.load();
  // With nothing to fall back on, absent masters are an error.
  const listed = hasSaved ? null : await operator.invoke(discoveryService.methods.list, {});
  const haproxy = leftover ?? (await newHaproxy(settingsOf(context)));
  // A start that fails leaves a leftover serving.
  let isInCharge = leftover === null;
  if (leftover !== null)
    warn('taking over the HAProxy that a killed `tepui lb` left; its alerts are not shown');
  const state = { due: false, stopped: false, failure: null as TepuiError | null, wake: (): void => {} };
  const wake = (change: Partial<typeof state>): void => Object.assign(state, change).wake();
  const port = httpsPortOf(flags);
  const certificates = new Certificates({
    file: flags.savedKeys ? `${savedRoutesFile(context)}.certificates` : null,
    fetch: async (name) => (await operator.invoke(discoveryService.methods.getCertificate, { name })).pem,
    check: (pem) => haproxy.certificateFault(pem),
    warn,
    onFetched: () => wake({ due: true }),
  });
  if (port !== undefined) await certificates.load();
  const https = port === undefined ? undefined : { port, certificates };
  const hosts = new ServerHosts(SYSTEM.timers, (warning) => {
    if (warning !== null) warn(warning);
    wake({ due: true });
  });
  const balancer = new Balancer({
    haproxy,
    hosts,
    listen: flags.listen,
    https,
    onDemand: flags.onDemand,
    proxies: flags.proxyFrom,
    onApplied: reporter(context, warn),
  });
  const { delayMs, graceMs, readyPort } = stopSettings(flags);
  const announcer = new Announcer(
    (names) => operator.invoke(acmeService.methods.announceAcmeHosts, { hosts: names }),
    warn,
  );
  const readiness = new Readiness(haproxy);
  const floating = newFloatingAddress(context, operator, haproxy, (name) => copy.services.get(name));
  let delay: NodeJS.Timeout | undefined;
  const stopInterrupts = io.onInterrupt(() => {
    readiness.fail();
    floating?.resign();
    const needsDelay = readiness.isWatched || floating?.isRoutedHere === true;
    if (delay !== undefined || !needsDelay) return wake({ stopped: true });
    io.err(`tepui: the readiness check fails now, and the ports close in ${delayMs / 1000} s\n`);
    delay = setTimeout(() => wake({ stopped: true }), delayMs).unref();
  });
  const timer = setInterval(() => wake({ due: true }), RETRY_MS);
  const learn = (): void => void operator.learnMasters().catch(() => {});
  const learning = flags.learnMasters === true ? setInterval(learn, LEARN_MS) : undefined;
  // A list may be old, so only what a watch sent is saved.
  let isWatched = false;
  const reportLabels = labelReporter(context);
  const services = (): Service[] => {
    const all = (isWatched || listed === null ? [...copy.services.values()] : listed.services).flatMap(
      selected,
    );
    reportLabels(all);
    return all;
  };
  let again: NodeJS.Timeout | undefined;
  let refusal = '';
  const watch = (): void =>
    void operator.watch(discoveryService.methods.watch, {
      request: () => ({}),
      message: ({ complete, services, removed }) => {
        if (!complete && services.length + removed.length === 0) return;
        copy.apply({ digest: '', complete, services, removed });
        [isWatched, refusal] = [true, ''];
        wake({ due: true });
      },
      ended: (failure) => {
        // A token that expires does so on every host at once.
        if (!DENIALS.includes(failure.code)) return wake({ stopped: true, failure });
        if (failure.message !== refusal)
          warn(`the routes stay as they are until the masters accept the token again: ${failure.message}`);
        refusal = failure.message;
        again = setTimeout(watch, DENIED_RETRY_MS);
      },
    });
  const daily = setInterval(() => void warnOfExpiry(operator, warn), DAY_MS);
  try {
    await readiness.start();
    watch();
    if (flags.learnMasters === true) learn();
    void warnOfExpiry(operator, warn);
    if (hasSaved && !state.stopped) await new Promise<void>((resolve) => (state.wake = resolve));
    if (hasSaved && !isWatched && !state.stopped)
      warn('no master answers yet; starting with the last routes');
    if (!state.stopped) await balancer.apply(services());
    if (!state.stopped && delay === undefined && readyPort !== undefined)
      await readiness.openPort(parseAddress(flags.listen).host, readyPort);
    floating?.start();
    isInCharge ||= state.failure === null;
    while (!state.stopped) {
      void announcer.update(balancer.waitingHosts);
      if (!state.due) await new Promise<void>((resolve) => (state.wake = resolve));
      state.due = false;
      if (!state.stopped) await balancer.apply(services()).catch((error: Error) => warn(error.message));
    }
    if (state.failure !== null) throw state.failure;
    return EXIT.done;
  } finally {
    floating?.resign();
    clearInterval(timer);
    hosts.close();
    for (const one of [learning, daily, again]) clearTimeout(one);
    await copy.close();
    if (isInCharge) await haproxy.stop(graceMs);
    await floating?.close();
    if (isInCharge) await rm(haproxy.directory, { recursive: true, force: true });
    readiness.close();
    stopInterrupts();
  }
}

async function warnOfExpiry(operator: Operator, warn: (text: string) => void): Promise<void> {
  const expiresMs =
    (await operator.invoke(authService.methods.whoAmI, {}).catch(() => null))?.expires_ms ?? 0;
  if (expiresMs > 0 && expiresMs - Date.now() < EXPIRY_NOTICE_MS)
    warn(`its credentials expire at ${new Date(expiresMs).toISOString()}, and its routes then stop changing`);
}

/** HAProxy reports every change of a server; only its alerts are news. */
function alertsOf(output: string): string {
  return output
    .split('\n')
    .filter((line) => line.startsWith('[ALERT]'))
    .map((line) => `haproxy: ${line}\n`)
    .join('');
}

/** Prints each warning about `HAPROXY_` labels once. */
function labelReporter({ flags, io }: Context<LbFlags>): (services: readonly Service[]) => void {
  let before = new Set<string>();
  return (services) => {
    const warnings = flags.group === undefined ? ungroupedWarnings(services) : labelWarnings(services);
    for (const text of warnings) if (!before.has(text)) io.err(`tepui: warning: ${printable(text)}\n`);
    before = warnings;
  };
}

/** Prints the backends whose servers changed, and each conflict once. */
function reporter(context: Context<LbFlags>, warn: (text: string) => void): (plan: Plan) => void {
  let before: Plan | null = null;
  return (plan) => {
    const known = new Map(before?.backends.map(({ name, servers }) => [name, servers.join()]));
    const lines = plan.backends
      .filter(({ name, servers }) => known.get(name) !== servers.join())
      .map(({ name, servers }) => `${name}: ${servers.length} ready\n`);
    const secure = plan.https === undefined ? '' : `, and for HTTPS on port ${plan.https.port}`;
    const { listen, onDemand, statusFile } = context.flags;
    const where = onDemand === true ? 'the ports that routes need' : listen + secure;
    if (before === null) lines.unshift(`HAProxy listens on ${where}. Ctrl-C stops it.\n`);
    if (statusFile !== undefined) {
      writeFileSync(`${statusFile}.new`, JSON.stringify(plan.outcomes));
      renameSync(`${statusFile}.new`, statusFile);
    }
    const reported = new Set(before?.conflicts);
    for (const conflict of plan.conflicts) if (!reported.has(conflict)) warn(conflict);
    context.io.out(context.flags.json === true ? `${JSON.stringify(plan)}\n` : lines.join(''));
    before = plan;
  };
}
