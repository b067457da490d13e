import { isDeepStrictEqual } from 'node:util';
import type { Access } from '../../protocol/auth/index.js';
import { TepuiError, WEEK_MS } from '../../base/primitives/index.js';
import { ACME_ACCOUNT_SECRET, acmeSecret } from '../../workloads/spec/ingress/index.js';
import {
  accountWrite,
  hostWrite,
  ordersAt,
  readAccount,
  readHost,
  secretDeletion,
  type Account,
} from '../orchestrator/acme/index.js';
import type { Handlers } from '../../protocol/net/index.js';
import { filterInSlices } from '../../base/offload/index.js';
import { currentState, updateRecords } from '../../consensus/replica/index.js';
import type { AcmeMethods, api } from '../../protocol/wire/index.js';
import { askCa } from './client.js';
import { addDnsZone, listDnsZones, removeDnsZone } from './dns/zone-handlers.js';
import { explainProblem } from './problems.js';
import { Schedule } from './schedule.js';
import { mergeSettings } from './settings.js';
import { hostStatuses, readRoutedHosts, readAcmeContext, type AcmeParts } from './status.js';

const WRITES_PER_COMMIT = 200;
/** A manual renewal is refused once a name got this many certificates within a week. Let's Encrypt allows five. */
const CERTIFICATES_PER_WEEK = 3;

export function acmeHandlers(parts: AcmeParts): Handlers<AcmeMethods> {
  const { replica } = parts;
  return {
    configureAcme: (request, { access }) => configure(parts, request, access.principal.name),
    renewAcmeHost: ({ host }, { access }) => renew(parts, access, host.toLowerCase()),
    announceAcmeHosts: ({ hosts }, { access }) => announce(parts, access, hosts),
    addDnsZone: (request, caller) => addDnsZone(parts, request, caller),
    removeDnsZone: ({ name }, { access }) => removeDnsZone(parts, name, access),
    listDnsZones: (_, { access }) => listDnsZones(parts, access),

    async disableAcme() {
      const index = await updateRecords(replica, (stateMachine) =>
        readAccount(stateMachine) === undefined
          ? []
          : [accountWrite(stateMachine, null), secretDeletion(ACME_ACCOUNT_SECRET)],
      );
      return { index };
    },

    async getAcmeStatus({ services }, { access }) {
      const account = readAccount(await currentState(replica));
      const hosts = await hostStatuses(parts, access, new Set(services));
      const maySee = access.allows('config.read') || access.allows('acme.configure');
      return account !== undefined && maySee ? { account: accountInfo(account), hosts } : { hosts };
    },
  };
}

/**
 * Registers the ACME account at the CA and stores it. The account keeps its key when the CA changes, so the load balancers'
 * answers to challenges stay valid.
 */
async function configure(
  parts: AcmeParts,
  request: api.ConfigureAcmeRequest,
  principal: string,
): Promise<api.AcmeAccount> {
  const { replica, secrets, clock } = parts;
  await currentState(replica);
  const situation = await readAcmeContext(parts);
  const settings = mergeSettings(situation, request);
  if (situation.isRehearsal)
    throw new TepuiError(
      'ACME_FAILED',
      'this cluster is a rehearsal, and contacts no CA until `tepui backups resume`',
    );
  const key = situation.account && (await secrets.valueOf(ACME_ACCOUNT_SECRET)).toString();
  const reply = await askCa({ kind: 'register', settings, key });
  if ('problem' in reply) {
    const remedy =
      reply.problem.stage === 'exchange' ? '; check --directory, and --directory-ca for a private CA' : '';
    throw new TepuiError(
      'ACME_FAILED',
      `master ${replica.memberId} could not register at ${settings.directory}: ${explainProblem(reply.problem)}. Nothing was changed${remedy}`,
    );
  }
  const account = { ...settings, url: reply.url, thumbprint: reply.thumbprint, updatedMs: clock.wallMs() };
  await secrets.set(ACME_ACCOUNT_SECRET, Buffer.from(reply.key), principal, (stateMachine) => {
    if (!isDeepStrictEqual(readAccount(stateMachine), situation.account))
      throw new TepuiError(
        'ACME_FAILED',
        'another call changed the ACME account meanwhile; see `tepui acme status`, and try again',
      );
    return [accountWrite(stateMachine, account)];
  });
  return accountInfo(account);
}

async function renew(parts: AcmeParts, access: Access, host: string): Promise<api.AcmeChange> {
  const index = await updateRecords(parts.replica, async (stateMachine) => {
    const routed = (await readRoutedHosts(parts)).get(host);
    const service = routed?.services.find(({ role, name }) => access.allows('service.read', { role, name }));
    if (routed === undefined || service === undefined)
      throw new TepuiError(
        'INVALID_ARGUMENT',
        `no route with lb.acme has the host ${JSON.stringify(host.slice(0, 253))}; \`tepui acme status\` lists the hosts`,
      );
    access.check('service.write', { role: service.role, name: service.name });
    const situation = await readAcmeContext(parts);
    const { orderMs, reason } = new Schedule(situation).plan(routed);
    const record = readHost(stateMachine, host);
    if (orderMs === Infinity || record === undefined) throw new TepuiError('ACME_FAILED', reason);
    const { attempts, tries } = ordersAt(record, situation.account!.directory);
    const issued = attempts.filter(
      ({ atMs, outcome }) => outcome === 'issued' && situation.nowMs - atMs < WEEK_MS,
    );
    if (tries === 0 && issued.length >= CERTIFICATES_PER_WEEK)
      throw new TepuiError(
        'ACME_FAILED',
        `${host} got ${issued.length} certificates within a week, which is near the limit of public CAs. The leader renews it at ${new Date(orderMs).toISOString()}`,
      );
    return [hostWrite(stateMachine, host, { ...record, requested: true })];
  });
  return { index };
}

/**
 * Records that a load balancer serves these hosts, so that their certificates can be ordered. Ignores a host that no
 * route has, or whose certificate the caller may not serve.
 */
async function announce(parts: AcmeParts, access: Access, hosts: readonly string[]): Promise<api.AcmeChange> {
  const { replica, clock } = parts;
  await currentState(replica);
  const routed = await readRoutedHosts(parts);
  const isNew = (host: string): boolean => readHost(replica.stateMachine, host) === undefined;
  const added = await filterInSlices(
    [...new Set(hosts)],
    (host) =>
      routed.has(host) && isNew(host) && access.allows('certificate.serve', { secret: acmeSecret(host) }),
  );
  for (let at = 0; at < added.length; at += WRITES_PER_COMMIT)
    await updateRecords(replica, (stateMachine) =>
      added
        .slice(at, at + WRITES_PER_COMMIT)
        .filter(isNew)
        .map((host) => hostWrite(stateMachine, host, { announcedMs: clock.wallMs() })),
    );
  return { index: replica.stateMachine.revision };
}

function accountInfo({ email, directory, url, hostsPerWeek }: Account): api.AcmeAccount {
  return { email, directory, url, hosts_per_week: hostsPerWeek };
}
