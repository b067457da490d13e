import { createReadStream } from 'node:fs';
import type { Operator } from '../../../client/index.js';
import { REPOSITORY_PART_BYTES, registriesService, type api } from '../../../protocol/wire/index.js';
import { RepositoryClient, type Blob, type Reply } from './registry-client.js';

/** It outlasts the master's own limit for a request to the registry. */
const TIMEOUT_MS = 90_000;

type Target = Pick<api.CallRepositoryRequest, 'address' | 'repository' | 'role'>;

/** Reaches a repository through the masters, for a caller who does not get the registry's password. */
export class RelayedClient extends RepositoryClient {
  private readonly operator: Operator;
  private readonly target: Target;

  constructor(operator: Operator, target: Target) {
    super(target.address);
    this.operator = operator;
    this.target = target;
  }

  protected async upload(first: string, { digest }: Blob, file: string): Promise<void> {
    const pathOf = (location: string): string => location.slice(location.lastIndexOf('blobs/uploads/'));
    let location = first;
    for await (const part of createReadStream(file, { highWaterMark: REPOSITORY_PART_BYTES }))
      ({ location } = await this.call('PATCH', pathOf(location), [202], '', part as Buffer));
    await this.call('PUT', `${pathOf(location)}&digest=${digest}`, [201]);
  }

  protected async send(method: string, path: string, mediaType: string, body?: Buffer): Promise<Reply> {
    const request = { ...this.target, method, path, media_type: mediaType, ...(body && { body }) };
    const { callRepository } = registriesService.methods;
    const reply = await this.operator.invoke(callRepository, request, TIMEOUT_MS, TIMEOUT_MS);
    return { ...reply, body: Buffer.from(reply.body) };
  }
}
