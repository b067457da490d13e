import { X509Certificate } from 'node:crypto';
import { TepuiError, type Clock, type Logger } from '../../base/primitives/index.js';
import { reloadTls, type ServerTlsFiles, type TlsMaterial } from '../../protocol/net/index.js';

export interface LoadedTls {
  readonly files: ServerTlsFiles;
  /** What they held at the start. */
  readonly material: TlsMaterial;
}

/** What shows certificates to those who come. */
export interface RenewingListener {
  renew(material: TlsMaterial): void;
}

export interface CertificateWatchOptions extends LoadedTls {
  readonly listeners: readonly RenewingListener[];
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly logger: Logger;
}

/**
 * Passes the contents of the TLS files to the listeners once they have changed and match each other. So certificates
 * are renewed without a restart, and without affecting open connections. The listeners keep the old certificate while
 * the files do not match (they are replaced one after the other), or while the new certificate is not valid.
 */
export class CertificateWatch {
  private readonly options: CertificateWatchOptions;
  private material: TlsMaterial;
  private complaint = '';

  constructor(options: CertificateWatchOptions) {
    this.options = options;
    this.material = options.material;
  }

  look(): void {
    const { files, listeners, clock, logger } = this.options;
    let found: TlsMaterial;
    try {
      found = reloadTls(files, this.material);
      if (!found.cert.equals(this.material.cert)) checkDates(files.cert, found.cert, clock.wallMs());
    } catch (error) {
      this.complain(error);
      return;
    }
    this.complaint = '';
    if (found === this.material) return;
    this.material = found;
    for (const listener of listeners) listener.renew(found);
    logger.info({ cert: files.cert, ca: files.ca }, 'certificates renewed');
  }

  /** Once for each thing that is wrong: nobody has to have done anything. */
  private complain(error: unknown): void {
    const words = String(error);
    if (words === this.complaint) return;
    this.complaint = words;
    this.options.logger.warn(
      { err: error },
      'the changed TLS files cannot be used: the listeners keep the previous certificates',
    );
  }
}

function checkDates(file: string, pem: Buffer, nowMs: number): void {
  const { validFrom, validTo } = new X509Certificate(pem);
  if (nowMs >= Date.parse(validFrom) && nowMs <= Date.parse(validTo)) return;
  throw new TepuiError('TLS', `${file} is not valid now, only from ${validFrom} to ${validTo}`);
}
