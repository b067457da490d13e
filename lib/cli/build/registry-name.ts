import { TepuiError } from '../../base/index.js';

/** A host without a dot or a port would be read as a user of Docker Hub. */
const NAME =
  /^(?:localhost|[a-z\d-]+(?:\.[a-z\d-]+)+|(?:[a-z\d.-]+|\[[\da-f:]+\]):\d{1,5})(?:\/[a-z\d]+(?:[._-]+[a-z\d]+)*)*$/;

/** Throws USAGE. The error does not quote the text, which may hold a password. */
export function checkRegistryName(text: string): void {
  if (text.length <= 128 && NAME.test(text) && !text.startsWith('-')) return;
  throw new TepuiError(
    'USAGE',
    'name a registry in lower case, without a scheme or a user, such as registry.example.com:5000 or ghcr.io/acme',
  );
}
