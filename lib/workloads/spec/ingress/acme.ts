/** The names of the cluster's ACME secrets. No user's secret can have such a name, so no task can be given one. */
export const ACME_ACCOUNT_SECRET = '@acme/account';
export const ACME_CERTIFICATES = '@acme/certificates/';

/** Returns the name of the secret with the certificate and key of a host that has `lb.acme`. */
export function acmeSecret(host: string): string {
  return ACME_CERTIFICATES + host;
}

export const LETS_ENCRYPT = {
  production: 'https://acme-v02.api.letsencrypt.org/directory',
  staging: 'https://acme-staging-v02.api.letsencrypt.org/directory',
} as const;
