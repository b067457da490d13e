import { statSync } from 'node:fs';
import path from 'node:path';
import { createSecureContext } from 'node:tls';
import { readCredential } from '../../base/documents/input/index.js';
import { orElse } from '../../base/primitives/index.js';
import type { TlsOptions } from './connection.js';

type TlsFiles = { readonly [Name in keyof TlsOptions]?: string | undefined };

/**
 * Returns options that read their files again for each connection, so that a program runs through a rotation of the CA.
 * `first` has the texts that the files had at the start. While a file is being replaced, its last usable text counts.
 */
export function followTlsFiles(files: TlsFiles, first: TlsOptions): TlsOptions {
  const [caFile, certFile, keyFile] = [files.ca, files.cert, files.key].map(
    (one) => one && path.resolve(one),
  );
  let { ca, cert = '', key = '' } = first;
  const readCa = (): string => {
    const text = readAgain(caFile);
    if (text.includes('-----END ')) ca = text;
    return ca;
  };
  const readCert = (): string => {
    const pair = { cert: readAgain(certFile), key: readAgain(keyFile) };
    const isNew = pair.cert !== '' && pair.key !== '' && (pair.cert !== cert || pair.key !== key);
    if (isNew && orElse(null, () => createSecureContext(pair)) !== null) ({ cert, key } = pair);
    return cert;
  };
  return Object.defineProperties({} as TlsOptions, {
    ca: { get: readCa, enumerable: true },
    // The key is that of the certificate that was read last, so that the two always match.
    ...(first.cert !== undefined && {
      cert: { get: readCert, enumerable: true },
      key: { get: () => key, enumerable: true },
    }),
  });
}

/** Empty for a pipe, or a file that has become unreadable. */
function readAgain(file: string | undefined): string {
  return orElse('', () => (file && statSync(file).isFile() ? readCredential(file) : ''));
}
