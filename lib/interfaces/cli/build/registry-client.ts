/** The calls of the OCI distribution API that a push to the cluster's own registry needs. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createReadStream } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { buffer } from 'node:stream/consumers';
import { checkServerIdentity, type PeerCertificate } from 'node:tls';
import { TepuiError } from '../../../base/primitives/index.js';
import type { api } from '../../../protocol/wire/index.js';

export const MANIFEST_TYPE = 'application/vnd.oci.image.manifest.v1+json';
const ACCEPTED = [
  MANIFEST_TYPE,
  'application/vnd.oci.image.index.v1+json',
  'application/vnd.docker.distribution.manifest.v2+json',
  'application/vnd.docker.distribution.manifest.list.v2+json',
].join(', ');
const SILENCE_LIMIT_MS = 60_000;

export interface Blob {
  readonly digest: string;
  readonly size: number;
}

export interface Reply {
  readonly status: number;
  readonly location: string;
  readonly body: Buffer;
}

export function digestOf(bytes: Uint8Array): string {
  return `sha256:${createHash('sha256').update(bytes).digest('hex')}`;
}

/** One repository. Every method rejects with BUILD_FAILED, or with a refusal of the masters. */
export abstract class RepositoryClient {
  private readonly address: string;

  constructor(address: string) {
    this.address = address;
  }

  /** Null if there is none. */
  async manifest(tag: string): Promise<Buffer | null> {
    const { status, body } = await this.call('GET', `manifests/${tag}`, [200, 404], ACCEPTED);
    return status === 200 ? body : null;
  }

  async tags(): Promise<string[]> {
    const { status, body } = await this.call('GET', 'tags/list', [200, 404]);
    return status === 200 ? ((JSON.parse(body.toString()) as { tags: string[] | null }).tags ?? []) : [];
  }

  async blob(digest: string): Promise<Buffer> {
    return (await this.call('GET', `blobs/${digest}`, [200])).body;
  }

  async putBlob(blob: Blob, file: string): Promise<void> {
    if ((await this.call('HEAD', `blobs/${blob.digest}`, [200, 404])).status === 200) return;
    await this.upload((await this.call('POST', 'blobs/uploads/', [202])).location, blob, file);
  }

  async putManifest(tag: string, manifest: Buffer): Promise<void> {
    const { mediaType = MANIFEST_TYPE } = JSON.parse(manifest.toString()) as { mediaType?: string };
    await this.call('PUT', `manifests/${tag}`, [201], mediaType, manifest);
  }

  /** Sends the file to the upload that has begun at `location`, and completes it. */
  protected abstract upload(location: string, blob: Blob, file: string): Promise<void>;

  /** `mediaType` is that of the body, or else the accepted ones. */
  protected abstract send(method: string, url: string, mediaType: string, body?: Buffer): Promise<Reply>;

  protected async call(
    method: string,
    url: string,
    expected: readonly number[],
    mediaType = '',
    body?: Buffer,
  ): Promise<Reply> {
    return this.expect(method, expected, await this.send(method, url, mediaType, body));
  }

  protected expect(method: string, expected: readonly number[], reply: Reply): Reply {
    if (expected.includes(reply.status)) return reply;
    const hint = reply.status >= 500 ? '; its volume may be full' : '';
    throw new TepuiError(
      'BUILD_FAILED',
      `the registry ${this.address} answered ${method} with ${reply.status} ${reply.body.toString().trim().slice(0, 300)}${hint}`,
    );
  }
}

/** Reaches the registry itself, with its password. */
export class RegistryClient extends RepositoryClient {
  private readonly login: api.RegistryLogin;
  private readonly base: URL;
  private readonly tunnelPort: number | undefined;

  /** `tunnelPort` is a port on loopback that leads to the registry. */
  constructor(login: api.RegistryLogin, repository: string, tunnelPort?: number) {
    super(login.address);
    this.tunnelPort = tunnelPort;
    this.login = login;
    this.base = new URL(`https://${login.address}/v2/${repository}/`);
  }

  protected async upload(location: string, { digest, size }: Blob, file: string): Promise<void> {
    // Only the path is taken, so the password goes to no other host.
    const { pathname, searchParams } = new URL(location, this.base);
    searchParams.set('digest', digest);
    const url = new URL(`${this.base.origin}${pathname}?${searchParams.toString()}`);
    const headers = { 'content-type': 'application/octet-stream', 'content-length': size };
    this.expect('PUT', [201], await this.exchange('PUT', url, headers, file));
  }

  protected send(method: string, url: string, mediaType: string, body?: Buffer): Promise<Reply> {
    const headers = mediaType === '' ? {} : { [body === undefined ? 'accept' : 'content-type']: mediaType };
    return this.exchange(method, new URL(url, this.base), headers, body);
  }

  /** `body` is bytes, or the name of a file. */
  private exchange(method: string, url: URL, headers: object, body?: Buffer | string): Promise<Reply> {
    return this.request(method, url, headers, body).catch((cause: Error) => {
      throw new TepuiError(
        'BUILD_FAILED',
        `the registry ${this.login.address} cannot be used from this host: ${cause.message}; see \`tepui catalog status\``,
        { cause },
      );
    });
  }

  private async request(method: string, url: URL, headers: object, body?: Buffer | string): Promise<Reply> {
    const { ca, username, password } = this.login;
    const sent = request(url, {
      method,
      headers: { ...headers, host: url.host },
      auth: `${username}:${password}`,
      agent: false,
      timeout: SILENCE_LIMIT_MS,
      ...(ca !== '' && { ca }),
      ...(this.tunnelPort !== undefined && {
        hostname: '127.0.0.1',
        port: this.tunnelPort,
        checkServerIdentity: (_: string, certificate: PeerCertificate) =>
          checkServerIdentity(url.hostname.replaceAll(/[[\]]/g, ''), certificate),
      }),
    });
    sent.on('timeout', () => sent.destroy(new Error(`it was silent for ${SILENCE_LIMIT_MS / 1000} s`)));
    // A server that refuses an upload may close while it is still sent.
    sent.on('error', () => {});
    if (typeof body === 'string')
      createReadStream(body)
        .on('error', (error) => sent.destroy(error))
        .pipe(sent);
    else sent.end(body);
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    return {
      status: response.statusCode ?? 0,
      location: response.headers.location ?? '',
      body: await buffer(response),
    };
  }
}
