import path from 'node:path';
import type { Logger } from '../../base/primitives/index.js';
import { SYSTEM } from '../../client/internal/index.js';
import { KeyExchange, KeyFile, KeyRing, currentKey } from '../../cluster/pki/index.js';
import type { Replica } from '../../consensus/replica/index.js';
import { channelCredentials, type GrpcServer, type TlsMaterial } from '../../protocol/net/index.js';
import { peerKeysService } from '../../protocol/wire/index.js';
import type { MasterConfig } from './config/master-config.js';
import type { PeerDialing } from '../../platform/store/index.js';

const RETRY_MS = 2_000;

export function keysDirOf({ keysDir, dataDir }: Pick<MasterConfig, 'keysDir' | 'dataDir'>): string {
  return keysDir ?? path.join(dataDir, 'keys');
}

/** The key ring of a running master, kept in step with those of the others. */
export class MasterKeys {
  readonly ring: KeyRing;
  readonly dialing: PeerDialing;
  private readonly exchange: KeyExchange;
  private readonly logger: Logger;
  private replica!: Replica;
  private tls: TlsMaterial | null;

  constructor(config: MasterConfig, tls: TlsMaterial | null, logger: Logger) {
    this.tls = tls;
    this.logger = logger;
    this.dialing = {
      security: tls === null ? null : () => channelCredentials(this.tls, true)!,
      addresses: config.membersOnly ? config.members : {},
    };
    this.exchange = new KeyExchange({ ...this.dialing, replica: () => this.replica });
    this.ring = new KeyRing(new KeyFile(keysDirOf(config)), this.exchange, SYSTEM.clock);
  }

  serve(peerServer: GrpcServer): void {
    peerServer.add(peerKeysService, this.exchange.handlers(this.ring));
  }

  /** Of the newest CA; 0 without one. */
  caCreatedMs(): number {
    return currentKey(this.ring.keys, 'ca')?.createdMs ?? 0;
  }

  renew(tls: TlsMaterial): void {
    this.tls = tls;
  }

  /** Offers the keys to each master that connects, and to all after a change. Returns a function that stops it. */
  start(replica: Replica): () => void {
    this.replica = replica;
    const due = new Set<string>();
    let timer: NodeJS.Timeout | undefined;
    const offer = (id: string): void => {
      if (this.ring.keys.length === 0) return;
      this.ring.exchangeWith(id).catch((error: unknown) => {
        this.logger.debug({ err: error, peer: id }, 'could not exchange keys');
        due.add(id);
        timer ??= setTimeout(retry, RETRY_MS).unref();
      });
    };
    const connected = (): string[] =>
      replica
        .status()
        .members.flatMap(({ id, connected }) => (connected && id !== replica.memberId ? [id] : []));
    const retry = (): void => {
      timer = undefined;
      const again = connected().filter((id) => due.has(id));
      due.clear();
      for (const id of again) offer(id);
    };
    this.ring.onChange(() => connected().forEach(offer));
    const stop = replica.listen({ peerUp: ({ memberId }) => offer(memberId) });
    return () => {
      stop();
      clearTimeout(timer);
    };
  }
}
