import { znodeAccount } from '../../protocol/auth/index.js';
import type { AttachedSession } from '../coordination/index.js';
import type { StateMachine } from '../../consensus/state/index.js';
import {
  beginReply,
  CREATE_FLAGS,
  OP,
  writeBareReply,
  writeMultiResults,
  writeTexts,
  XID,
  ZK_ERROR,
  type MultiReadRequest,
  type MultiRequest,
  type ReconfigRequest,
  type ZkRequest,
  type SetWatchesRequest,
  type ZkWriteRequest,
} from '../../protocol/wire/zookeeper/index.js';
import type { ClientAccess } from './access/client-access.js';
import { LoginHandler, type ZkAuthSettings } from './access/login-handler.js';
import { errorNumber } from './error-numbers.js';
import { NO_ZXID, writeWatchEvent } from './event-frames.js';
import { OrderedReplies } from './ordered-replies.js';
import { needsQuorum } from './read-only.js';
import {
  aclRead,
  descendantCount,
  MULTI_READ_BYTES,
  multiReadResults,
  watchableRead,
  type ReadAnswer,
} from './reads.js';
import type { Reconfiguration } from './reconfig/reconfiguration.js';
import { errorOf, multiResults, replyToRead, replyToWrite } from './replies.js';
import type { ReplyChannel } from './reply-channel.js';
import { multiOps, treeOp } from './tree-ops.js';
import { addWatch, checkWatch, removeWatch, restoreWatches } from './watches.js';

/** Runs a `reconfig` request. Its callback gets null if the outcome is unknown. */
export type Reconfigure = Reconfiguration['run'];

/** Translates one connection's requests into operations on its session, and writes the replies. */
export class RequestHandler {
  private readonly session: AttachedSession;
  private readonly to: ReplyChannel;
  private readonly reconfigure: Reconfigure;
  private readonly access: ClientAccess | null;
  private readonly replies: OrderedReplies;
  private readonly logins: LoginHandler;

  constructor(
    session: AttachedSession,
    to: ReplyChannel,
    credentials: ZkAuthSettings,
    reconfigure: Reconfigure,
    access: ClientAccess | null,
  ) {
    this.access = access;
    this.session = session;
    session.accountFor = (ops) => znodeAccount(access?.account ?? 0, ops);
    this.to = to;
    this.reconfigure = reconfigure;
    this.replies = new OrderedReplies(session, to);
    this.logins = new LoginHandler(session, to, this.replies, credentials, access);
  }

  /** Whether a Kerberos login is being verified. The connection holds back its requests meanwhile. */
  get verifying(): boolean {
    return this.logins.verifying;
  }

  handle(xid: number, request: ZkRequest): void {
    if (this.replies.hasRefused) return;
    if (!this.logins.admits(request)) return this.logins.refuseWithoutLogin(xid);
    if (this.session.readOnly && needsQuorum(request.op))
      return this.replies.read(xid, () => ZK_ERROR.notReadOnly);
    if (this.access?.permits(request) === false)
      return request.op === OP.auth
        ? this.logins.refuseCredentials(xid)
        : this.replies.read(xid, () => ZK_ERROR.noAuth);
    if (ensuresPath(request))
      this.session.keepIfProvisional(request.path, (outcome) => {
        if (outcome.kind !== 'applied') this.to.drop();
      });
    switch (request.op) {
      case OP.create:
      case OP.create2:
      case OP.createContainer:
      case OP.createTtl:
      case OP.delete:
      case OP.setData:
      case OP.setAcl:
      case OP.check:
        return this.write(xid, request);
      case OP.deleteContainer:
        return this.deleteContainer(xid, request.path);
      case OP.multi:
        return this.multi(xid, request);
      case OP.exists:
      case OP.getData:
      case OP.getChildren:
      case OP.getChildren2:
        return this.replies.read(xid, (stateMachine) =>
          this.costly(watchableRead(stateMachine, this.session, request)),
        );
      case OP.multiRead:
        return this.replies.read(xid, (stateMachine) => this.multiRead(stateMachine, request));
      case OP.getAcl:
        return this.replies.read(xid, (stateMachine) =>
          aclRead(stateMachine, this.session.identities, request.path),
        );
      case OP.getAllChildrenNumber:
        return this.replies.readLater(xid, (stateMachine) =>
          descendantCount(stateMachine, this.session.identities, request.path),
        );
      case OP.getEphemerals:
        return this.replies.readLater(xid, (stateMachine) => this.ephemerals(stateMachine, request.path));
      case OP.whoAmI:
        return this.replies.read(xid, () => this.logins.whoAmI());
      case OP.sync:
        return this.sync(xid, request.path);
      case OP.setWatches:
      case OP.setWatches2:
        return this.setWatches(xid, this.access?.permittedWatches(request) ?? request);
      case OP.addWatch:
        return this.replies.read(xid, () => {
          const err = addWatch(this.session, request);
          return err === ZK_ERROR.ok ? (w) => void w.int(err) : err;
        });
      case OP.checkWatches:
        return this.replies.read(xid, () => bare(checkWatch(this.session, request)));
      case OP.removeWatches:
        return this.replies.read(xid, () => bare(removeWatch(this.session, request)));
      case OP.auth:
        return this.logins.authenticate(xid, request);
      case OP.sasl:
        return this.logins.saslStep(xid, request);
      case OP.ping:
        return this.replies.read(XID.ping, () => NO_BODY);
      case OP.closeSession:
        return this.close(xid);
      case OP.reconfig:
        return this.reconfig(xid, request);
      case 'unknown':
        this.to.refused('unknown_request');
        return this.replies.refuse(() => writeBareReply(this.to.out, xid, NO_ZXID, ZK_ERROR.unimplemented));
    }
  }

  /** Answers a request whose body cannot be parsed with a marshalling error, in request order. */
  malformed(xid: number): void {
    if (!this.replies.hasRefused) this.replies.read(xid, () => ZK_ERROR.marshallingError);
  }

  private write(xid: number, request: ZkWriteRequest): void {
    // The callback keeps only the op code. The request is a view of the socket's input buffer, which must not stay in
    // memory until the reply.
    const { op } = request;
    this.session.write([treeOp(request)], false, (outcome) => {
      this.replies.applied(outcome, (applied) => replyToWrite(this.to.out, xid, op, applied));
    });
  }

  private deleteContainer(xid: number, path: string): void {
    this.session.deleteContainer(path, (outcome) => {
      this.replies.applied(outcome, (applied) => replyToWrite(this.to.out, xid, OP.delete, applied));
    });
  }

  private multi(xid: number, { requests }: MultiRequest): void {
    this.session.write(multiOps(requests), true, (outcome) => {
      this.replies.applied(outcome, ({ result }) => {
        if (!result.ok || result.value.kind !== 'multi') {
          return writeBareReply(this.to.out, xid, result.revision, errorOf(result));
        }
        const reply = beginReply(this.to.out, xid, result.revision, ZK_ERROR.ok);
        writeMultiResults(this.to.out, multiResults(requests, result.value.outcomes));
        this.to.out.end(reply);
      });
    });
  }

  private multiRead(stateMachine: StateMachine, { requests }: MultiReadRequest): ReadAnswer {
    const results = multiReadResults(stateMachine, this.session, requests);
    return typeof results === 'number' ? this.costly(results) : (w) => writeMultiResults(w, results);
  }

  /**
   * Charges the client for a reply that was too large to send. Finding that out is expensive, and the short error reply
   * alone would not throttle the client.
   */
  private costly(answer: ReadAnswer): ReadAnswer {
    if (answer === ZK_ERROR.marshallingError) this.to.wasted(MULTI_READ_BYTES);
    return answer;
  }

  private ephemerals(stateMachine: StateMachine, prefix: string): ReadAnswer {
    const paths = stateMachine.coordination.ephemerals(this.session.session);
    return (w) =>
      writeTexts(
        w,
        prefix === '' || prefix === '/' ? paths : paths.filter((path) => path.startsWith(prefix)),
      );
  }

  private sync(xid: number, path: string): void {
    this.session.sync((stateMachine) => {
      if (stateMachine === null) return this.to.drop();
      replyToRead(this.to.out, xid, stateMachine, (w) => void w.text(path));
      this.to.answered();
    });
  }

  /** Runs a reconfig. The connection's later requests wait for it, so that they see the new membership. */
  private reconfig(xid: number, request: ReconfigRequest): void {
    this.session.exclusive((stateMachine, ended) => {
      if (stateMachine === null) return this.to.drop();
      this.reconfigure(request, this.session.identities, (answer, at) => {
        if (answer === null) return this.to.drop();
        replyToRead(this.to.out, xid, at, answer);
        this.to.answered();
        ended();
      });
    });
  }

  private setWatches(xid: number, request: SetWatchesRequest): void {
    this.replies.read(xid, (stateMachine) => {
      restoreWatches(stateMachine, this.session, request, (event, path) =>
        writeWatchEvent(this.to.out, NO_ZXID, event, path),
      );
      return NO_BODY;
    });
  }

  private close(xid: number): void {
    this.session.close((outcome) => {
      this.replies.applied(outcome, ({ result }) => {
        writeBareReply(this.to.out, xid, result.revision, errorOf(result));
        this.to.finish();
      });
    });
  }
}

/** Returns whether the request is one of the two ways in which clients make sure that a path exists. */
function ensuresPath(request: ZkRequest): request is ZkRequest & { readonly path: string } {
  if (request.op === OP.exists) return !request.watch;
  return (request.op === OP.create || request.op === OP.create2) && request.flags === CREATE_FLAGS.persistent;
}

const NO_BODY = (): void => undefined;

function bare(err: ReturnType<typeof errorNumber>): ReadAnswer {
  return err === ZK_ERROR.ok ? NO_BODY : err;
}
