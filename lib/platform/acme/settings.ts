import { X509Certificate } from 'node:crypto';
import { TepuiError, orElse } from '../../base/primitives/index.js';
import { LETS_ENCRYPT } from '../../workloads/spec/ingress/index.js';
import type { AcmeSettings } from '../orchestrator/acme/index.js';
import type { api } from '../../protocol/wire/index.js';
import type { AcmeContext } from './schedule.js';

/**
 * The default for how many new host names a team (a top-level role) may get certificates for in a week. Let's Encrypt
 * issues 50 a week for a registered domain, which teams may share.
 */
const HOSTS_PER_WEEK = 30;
const LONGEST = { email: 254, directory: 500, ca: 64 * 1024 } as const;

/** Returns the stored settings with the request's changes. Throws INVALID_ARGUMENT. */
export function mergeSettings(
  { account, records, nowMs }: AcmeContext,
  request: api.ConfigureAcmeRequest,
): AcmeSettings {
  const email = request.email || (account?.email ?? '');
  if (email.length > LONGEST.email || !/^[\w.+'=-]+@[a-z\d-]+(?:\.[a-z\d-]+)+$/i.test(email))
    refuse('--email must be one mail address, at which the CA can reach you');
  const directory = parseDirectory(request.directory || (account?.directory ?? ''));
  const isSameCa = directory === account?.directory;
  if (!isSameCa && !request.agree_tos)
    refuse(`read the terms of service that ${directory} links to, and accept them with --agree-tos`);
  const directoryCa = request.directory_ca || (isSameCa ? account.directoryCa : '');
  if (directoryCa !== '' && !isCertificate(directoryCa))
    refuse(`--directory-ca must hold certificates in PEM and no key, in at most ${LONGEST.ca} bytes`);
  const replacesOthers = [...records.values()].some(
    ({ certificate }) =>
      certificate !== undefined && certificate.directory !== directory && certificate.expiresMs > nowMs,
  );
  if (!isSameCa && directory === LETS_ENCRYPT.staging && replacesOthers && !request.force)
    refuse(
      "the staging CA would replace the cluster's certificates with ones that no browser trusts; --force allows that",
    );
  const hostsPerWeek = request.hosts_per_week || (account?.hostsPerWeek ?? HOSTS_PER_WEEK);
  return { email, directory, directoryCa, hostsPerWeek };
}

function parseDirectory(text: string): string {
  const url = text.length <= LONGEST.directory && URL.canParse(text) ? new URL(text) : null;
  if (url?.protocol !== 'https:' || url.username + url.password !== '')
    refuse(
      "--directory must be production, staging, or the https:// URL of a CA's ACME directory, without a password",
    );
  return url.href;
}

function isCertificate(pem: string): boolean {
  if (pem.length > LONGEST.ca || pem.includes('PRIVATE KEY')) return false;
  return orElse(false, () => new X509Certificate(pem).raw.length > 0);
}

function refuse(message: string): never {
  throw new TepuiError('INVALID_ARGUMENT', message);
}
