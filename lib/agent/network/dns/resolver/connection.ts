import { connect, type Socket } from 'node:net';
import { TepuiError, type Logger } from '../../../../base/primitives/index.js';
import type { api } from '../../../../protocol/wire/index.js';
import { shortSocketPath } from '../../../tasks/supervisor/socket-path.js';
import type { LocalTask } from '../../names/view.js';
import type { AgentCatalogue } from '../catalogue.js';
import { failureOf, receive, send, type FromResolver, type ResolverLaunch } from './protocol.js';

type Reply<Op> = Extract<FromResolver, { readonly op: Op }>;

/** An agent's connection to one resolver process. Calls must not overlap. */
export class ResolverConnection {
  readonly closed: Promise<void>;
  /** The resolver's first message. Resolves with null if nothing listens, or the resolver died first. */
  readonly hello: Promise<Reply<'hello'> | null>;
  private readonly socket: Socket;
  private readonly catalogue: AgentCatalogue;
  /** The services as last sent to the resolver. A changed service is a new object, so they are compared by identity. */
  private sent: ReadonlyMap<string, api.DiscoveredService> | null = null;
  private onReply: (reply: FromResolver | null) => void = () => {};

  constructor(file: string, catalogue: AgentCatalogue, logger: Logger) {
    const address = shortSocketPath(file);
    this.catalogue = catalogue;
    this.socket = connect(address.name);
    this.closed = new Promise((resolve) => this.socket.once('close', () => resolve()));
    void this.closed.then(() => this.onReply(null));
    this.hello = this.nextReply<'hello'>().finally(() => address.release());
    receive(this.socket, (message: FromResolver) => {
      if (message.op === 'ask') void this.answer(message.name);
      else if (message.op === 'log') logger[message.level](message.fields, message.message);
      else this.onReply(message);
    });
  }

  get isOpen(): boolean {
    return !this.socket.destroyed;
  }

  /**
   * Sends the catalogue's changes and the tasks. Returns false if the connection closed first. Throws if the resolver
   * cannot listen.
   */
  async update(tasks: readonly LocalTask[]): Promise<boolean> {
    const { sent } = this;
    const { services, isTooLarge } = this.catalogue;
    send(this.socket, {
      op: 'update',
      complete: sent === null,
      services: [...services.values()].filter((one) => sent?.get(one.name) !== one),
      removed: [...(sent?.keys() ?? [])].filter((name) => !services.has(name)),
      isTooLarge,
      tasks,
    });
    this.sent = new Map(services);
    const reply = await this.nextReply<'updated'>();
    if (reply?.failure !== undefined) throw new TepuiError(reply.failure.code, reply.failure.message);
    return reply !== null;
  }

  /** Has the resolver start its successor. Resolves when the old resolver disconnects, once the new one is up or died. */
  replace(launch: ResolverLaunch): Promise<void> {
    send(this.socket, { op: 'replace', launch });
    return this.closed;
  }

  close(): void {
    this.socket.destroy();
  }

  private nextReply<Op>(): Promise<Reply<Op> | null> {
    if (!this.isOpen) return Promise.resolve(null);
    return new Promise((resolve) => (this.onReply = (reply) => resolve(reply as Reply<Op> | null)));
  }

  private async answer(name: string): Promise<void> {
    try {
      send(this.socket, { op: 'answer', name, endpoints: await this.catalogue.ask(name) });
    } catch (error) {
      send(this.socket, { op: 'answer', name, failure: failureOf(error) });
    }
  }
}
