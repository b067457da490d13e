import { X509Certificate } from 'node:crypto';
import type { SecretStore } from '../../cluster/master/secrets/index.js';
import { ownCodec, type api } from '../../protocol/wire/index.js';
import { ADDRESS, type NotificationReceiver } from './records.js';

export const addressCodec = ownCodec<api.ReceiverAddress>('tepui.v1.ReceiverAddress');

const MAILBOX = /^[\w.!#$%&'*+/=?^`{|}~-]{1,64}@[\p{L}\d.-]{1,253}$/u;
const MOST_RECIPIENTS = 20;

/** Reads a receiver's address from its secret. Throws UNKNOWN_SECRET or KEY_MISSING. */
export async function readAddress(secrets: SecretStore, name: string): Promise<api.ReceiverAddress> {
  return addressCodec.decode(await secrets.valueOf(ADDRESS + name));
}

/** Returns what is wrong with a receiver's address, or null. The text quotes no part of the address, which is secret. */
export function addressFault(
  kind: NotificationReceiver['kind'],
  address: api.ReceiverAddress,
): string | null {
  const scheme = kind === 'smtp' ? 'smtp' : 'http';
  if (!new RegExp(`^${scheme}s?://[^\\s/]\\S*$`, 'i').test(address.url) || !URL.canParse(address.url))
    return `the address must be a URL that begins with ${scheme}:// or ${scheme}s://`;
  const url = new URL(address.url);
  if (/%(?![\da-f]{2})/i.test(`${url.username}:${url.password}`))
    return 'write % as %25 in the user and the password of a URL';
  try {
    if (address.ca !== '') void new X509Certificate(address.ca);
  } catch {
    return 'the CA must be a certificate in PEM';
  }
  if (kind === 'smtp') return mailFault(url, address);
  if (address.from !== '' || address.to.length > 0) return '--from and --to are only for SMTP';
  if (kind === 'ntfy' && url.pathname.endsWith('/'))
    return 'the URL must end with the topic, as in https://ntfy.sh/TOPIC';
  return null;
}

function mailFault(url: URL, { password, from, to }: api.ReceiverAddress): string | null {
  if (url.hostname === '' || url.pathname.length > 1 || url.search !== '' || url.hash !== '')
    return 'the URL of an SMTP server has only a user, a host and a port, as in smtp://USER@HOST:587';
  if ((url.username === '') !== (url.password === '' && password === ''))
    return 'a login needs both a user, as in smtp://USER@HOST, and --password @FILE';
  if (to.length === 0 || ![from, ...to].every((mailbox) => MAILBOX.test(mailbox)))
    return 'SMTP needs --from and --to, each with a plain address such as ops@example.com';
  return to.length > MOST_RECIPIENTS
    ? `a receiver has at most ${MOST_RECIPIENTS} recipients; use a mailing list`
    : null;
}
