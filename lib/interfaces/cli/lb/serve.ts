/** The loop of `tepui lb`, which keeps HAProxy in line with the services. */
import { rm } from 'node:fs/promises';
import { DAY_MS, TepuiError } from '../../../base/primitives/index.js';
import type { Operator } from '../../../client/index.js';
import { SYSTEM } from '../../../client/internal/index.js';
import { CatalogueCopy } from '../../../workloads/dns/catalogue-copy/index.js';
import {
  Announcer,
  Balancer,
  Certificates,
  Confirmations,
  ServerHosts,
  newHaproxy,
  Passwords,
  Readiness,
  type Haproxy,
} from '../../../platform/discovery/balancer/index.js';
import { parseAddress } from '../../../protocol/net/index.js';
import { acmeService, discoveryService, routesService, type api } from '../../../protocol/wire/index.js';
import type { Context } from '../context.js';
import { EXIT } from '../exit.js';
import { printable } from '../table.js';
import { forwardingSettings, ipv6ListenAddress, newFloatingAddress } from './entry.js';
import { followMasters } from './follow-masters.js';
import { httpsPortOf, savedRoutesFile, settingsOf, stopSettings, type LbFlags } from './settings.js';
import { labelReporter, reporter, warnOfExpiry } from './reports.js';
import { newTraffic } from './traffic.js';

type Service = api.DiscoveredService;

/** How often a change that failed is tried again, and a stopped HAProxy started. The saved routes wait as long for newer ones. */
const RETRY_MS = 2000;
const DENIALS: readonly string[] = ['UNAUTHENTICATED', 'PERMISSION_DENIED'];
const DENIED_RETRY_MS = 5000;

/** While no master answers, HAProxy keeps the routes that it has. */
export async function serve(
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
  const passwords = new Passwords({
    directory: haproxy.directory,
    file: flags.savedKeys ? `${savedRoutesFile(context)}.digests` : null,
    fetch: (name) => operator.invoke(discoveryService.methods.getPasswordDigests, { name }),
    warn,
    onFetched: () => wake({ due: true }),
  });
  await passwords.load();
  const hosts = new ServerHosts(SYSTEM.timers, (warning) => {
    if (warning !== null) warn(warning);
    wake({ due: true });
  });
  const { delayMs, graceMs, readyPort } = stopSettings(flags);
  const ipv6Address = ipv6ListenAddress(flags);
  const { traffic, identity } = newTraffic(context, haproxy, warn);
  const balancer = new Balancer({
    traffic,
    haproxy,
    hosts,
    listen: flags.listen,
    https,
    passwords,
    onDemand: flags.onDemand,
    ...forwardingSettings(flags),
    ipv6Address,
    readyPort,
    onApplied: reporter(context, warn),
  });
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
  const stopLearning =
    flags.learnMasters === true ? followMasters(operator, io.env['LB_MASTERS_FILE']) : undefined;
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
  const confirmations = new Confirmations(
    (request, timeoutMs) => operator.invoke(discoveryService.methods.confirmRoutes, request, timeoutMs),
    io.env['TEPUI_TASK_ID'],
  );
  let toConfirm: { readonly revision: number } | null = null;
  const apply = async (): Promise<void> => {
    const included = toConfirm;
    await balancer.apply(services());
    void confirmations.confirm(included);
  };
  const answer = async (question: api.BalancerQuestion): Promise<unknown> =>
    operator.invoke(
      routesService.methods.answerQuestion,
      await traffic.answer(question, balancer.outcomes),
      RETRY_MS,
    );
  let again: NodeJS.Timeout | undefined;
  let refusal = '';
  const watch = (): void =>
    void operator.watch(discoveryService.methods.watch, {
      request: () => ({ confirms: true, balancer: identity, strips_authorization: true }),
      message: ({ complete, services, removed, confirm_revision: revision, question }) => {
        // The master reports a missing answer to its caller.
        if (question !== undefined) answer(question).catch(() => {});
        if (revision !== undefined) {
          toConfirm = { revision };
          wake({ due: true });
        }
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
    void warnOfExpiry(operator, warn);
    if (hasSaved && !state.stopped) await new Promise<void>((resolve) => (state.wake = resolve));
    if (hasSaved && !isWatched && !state.stopped)
      warn('no master answers yet; starting with the last routes');
    if (!state.stopped) await apply();
    if (!state.stopped && delay === undefined && readyPort !== undefined) {
      await readiness.openPort(parseAddress(flags.listen).host, readyPort);
      const warning = ipv6Address === undefined ? null : await readiness.openIpv6Port(ipv6Address, readyPort);
      if (warning !== null) warn(warning);
    }
    floating?.start();
    isInCharge ||= state.failure === null;
    while (!state.stopped) {
      void announcer.update(balancer.waitingHosts);
      if (!state.due) await new Promise<void>((resolve) => (state.wake = resolve));
      state.due = false;
      if (!state.stopped) await apply().catch((error: Error) => warn(error.message));
    }
    if (state.failure !== null) throw state.failure;
    return EXIT.done;
  } finally {
    floating?.resign();
    const farewell = confirmations.close();
    clearInterval(timer);
    hosts.close();
    stopLearning?.();
    for (const one of [daily, again]) clearTimeout(one);
    await copy.close();
    if (isInCharge) await haproxy.stop(graceMs);
    await floating?.close();
    await traffic.close();
    if (isInCharge) await rm(haproxy.directory, { recursive: true, force: true });
    readiness.close();
    await farewell;
    stopInterrupts();
  }
}
