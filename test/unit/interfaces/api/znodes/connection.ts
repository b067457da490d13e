import type { ClientStream, GrpcChannel } from '../../../../../lib/protocol/net/index.js';
import { znodesService, type Given, type api } from '../../../../../lib/protocol/wire/index.js';
import { Received } from '../listener-world.js';

const { connect } = znodesService.methods;

/** One stream of `Znodes.Connect`, whose requests may also be given as bytes. */
export class Connection {
  readonly stream: ClientStream<Buffer, api.ZnodeReplies>;
  readonly received: Received<api.ZnodeReplies>;
  private readonly session: string;
  private sequence = 0;

  constructor(client: GrpcChannel, session: string) {
    const request = { encode: (bytes: Buffer) => bytes, decode: (bytes: Uint8Array) => Buffer.from(bytes) };
    this.stream = client.open({ ...connect, request });
    this.received = new Received(this.stream);
    this.session = session;
  }

  send(...requests: (Given<api.ZnodeRequest> | Buffer)[]): void {
    const encode = (one: Given<api.ZnodeRequest>) =>
      connect.request.encode({ requests: [one as api.ZnodeRequest] });
    this.stream.write(Buffer.concat(requests.map((one) => (Buffer.isBuffer(one) ? one : encode(one)))));
  }

  end(): Promise<string> {
    this.stream.end();
    return this.received.end();
  }

  numbered(operations: api.Operation[], key: string = ''): Given<api.TransactRequest> {
    return {
      session: this.session,
      sequence: ++this.sequence,
      transaction: { operations, znode_session: key },
    };
  }

  /** Sends transactions, each with its sequence number as the id. */
  transact(...requests: Given<api.TransactRequest>[]): void {
    this.send(...requests.map((transact) => ({ id: transact.sequence ?? 0, transact })));
  }

  /** Resolves with the replies to transactions, in the order of their numbers, once there are `count`. */
  async transacted(count: number): Promise<api.TransactReply[]> {
    const all = () =>
      this.received.messages.flatMap(({ replies }) => replies.flatMap((one) => one.transact ?? []));
    await this.received.until(() => all().length >= count || this.received.error !== undefined);
    return all().sort((a, b) => a.sequence - b.sequence);
  }

  repliesTo(id: number): api.ZnodeReply[] {
    return this.received.messages.flatMap(({ replies }) => replies.filter((reply) => reply.id === id));
  }

  async reply(id: number, position: number = 0): Promise<api.ZnodeReply> {
    await this.received.until(() => this.repliesTo(id).length > position);
    return this.repliesTo(id)[position]!;
  }
}
