import { TepuiError } from '../../../base/primitives/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import { FILE_CALL_MS } from '../../../protocol/files/index.js';
import { GrpcChannel, identityOf, type Caller, type ChannelSecurity } from '../../../protocol/net/index.js';
import { PEER_WINDOW_BYTES, type Unary } from '../../../protocol/wire/index.js';
import { connectedMasterIds, masterIds } from '../../uploads/index.js';

export interface PeerDialing {
  readonly security: ChannelSecurity;
  /** Maps master ids to the `host:port` to dial, in place of the peer addresses that those masters advertise. */
  readonly addresses: Readonly<Record<string, string>>;
}

interface PeerRequest {
  readonly cluster_id: string;
  readonly member_id: string;
}

/** Calls the other masters' stores, over the peer port but not on Raft's connections. */
export class StorePeers {
  private readonly replica: Replica;
  private readonly dialing: PeerDialing;
  private readonly channels: Map<string, GrpcChannel> = new Map();
  private idle: NodeJS.Timeout | undefined;

  constructor(replica: Replica, dialing: PeerDialing) {
    this.replica = replica;
    this.dialing = dialing;
  }

  connected(): string[] {
    return connectedMasterIds(this.replica).filter((id) => id !== this.replica.memberId);
  }

  async call<Request extends PeerRequest, Reply>(
    id: string,
    method: Unary<Request, Reply>,
    fields: Omit<Request, keyof PeerRequest>,
  ): Promise<Reply> {
    const { members, clusterId } = this.replica.status();
    const address = this.dialing.addresses[id] ?? members.find((one) => one.id === id)?.hello?.listeners.peer;
    if (!address) throw new TepuiError('UNREACHABLE', `the address of master ${id} is unknown`);
    const request = { ...fields, cluster_id: clusterId ?? '', member_id: this.replica.memberId };
    return this.channelTo(id, address).call(method, request as unknown as Request, {
      deadlineMs: FILE_CALL_MS,
    });
  }

  checkCaller({ cluster_id, member_id }: PeerRequest, { certificate }: Caller): void {
    const caller = identityOf(certificate)?.name ?? member_id;
    if (cluster_id !== this.replica.status().clusterId || !masterIds(this.replica).includes(caller))
      throw new TepuiError('FOREIGN_MEMBER', `${caller} is not a master of this cluster`);
  }

  /** Closes the channel to a master that Raft has lost. Its calls then fail, instead of waiting for their deadline. */
  disconnect(id: string): void {
    this.channels.get(id)?.close();
    this.channels.delete(id);
  }

  close(): void {
    clearTimeout(this.idle);
    for (const id of this.channels.keys()) this.disconnect(id);
  }

  private channelTo(id: string, address: string): GrpcChannel {
    clearTimeout(this.idle);
    this.idle = setTimeout(() => this.close(), FILE_CALL_MS).unref();
    if (this.channels.get(id)?.address !== address) {
      this.disconnect(id);
      const options = { credentials: this.dialing.security, windowBytes: PEER_WINDOW_BYTES };
      this.channels.set(id, new GrpcChannel(address, options));
    }
    return this.channels.get(id)!;
  }
}
