import type { api } from '../../../protocol/wire/index.js';
import type { Finding } from './finding.js';

const HARMLESS: ReadonlySet<string> = new Set(['valid', 'ordering', 'suspended']);
const CRITICAL_SHARE = 0.1;

export function acmeFindings(hosts: readonly api.AcmeHost[], nowMs: number): Finding[] {
  return [...certificateFindings(hosts, nowMs), ...hosts.flatMap(leftRecordFindings)];
}

function leftRecordFindings({ host, service, state, cleanup_failure: failure }: api.AcmeHost): Finding[] {
  // A DNS command that cannot create a record cannot remove one either, and that failure has a finding already.
  if (failure === undefined || state === 'failing') return [];
  return [
    {
      code: 'acme-record-left',
      severity: 'warning',
      subject_kind: 'service',
      subject: service,
      identity: host,
      summary: `The TXT record of a challenge for ${host} could not be removed`,
      evidence: [failure],
      remedy:
        "Correct the zone's command or secret with `tepui dns-zones add`. The leader keeps trying for a week.",
      command: 'tepui dns-zones',
    },
  ];
}

function certificateFindings(hosts: readonly api.AcmeHost[], nowMs: number): Finding[] {
  return hosts.flatMap(
    ({ host, service, state, reason, issued_ms: issuedMs, expires_ms: expiresMs }): Finding[] => {
      const hasCertificate = expiresMs > 0;
      const isCritical = hasCertificate && expiresMs - nowMs < (expiresMs - issuedMs) * CRITICAL_SHARE;
      // If the leader cannot record an order's failure, the state stays `ordering`. Report that state close to expiry.
      if (HARMLESS.has(state) && !(state === 'ordering' && isCritical)) return [];
      const expiry = `the certificate ${expiresMs < nowMs ? 'expired' : 'expires'} at ${new Date(expiresMs).toISOString()}`;
      return [
        {
          code: hasCertificate ? 'acme-not-renewed' : 'acme-not-issued',
          severity: isCritical ? 'critical' : 'warning',
          subject_kind: 'service',
          subject: service,
          identity: host,
          summary: hasCertificate
            ? `The certificate for ${host} is not being renewed`
            : `${host} has no certificate, and so no HTTPS`,
          evidence: hasCertificate ? [reason, expiry] : [reason],
          remedy:
            state === 'no-zone'
              ? 'Have an admin give the role the DNS zone, or take the name out of the route.'
              : `Remove the cause. The leader keeps trying, and \`tepui acme renew ${host.startsWith('*') ? `'${host}'` : host}\` makes it try sooner.`,
          command: 'tepui acme status',
        },
      ];
    },
  );
}
