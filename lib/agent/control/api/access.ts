import fs from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import path from 'node:path';
import { ACTIONS, type Action } from '../../../protocol/auth/index.js';
import { TepuiError, type Logger } from '../../../base/primitives/index.js';
import { accessRefusal, type ConnectionCheck, type HttpAccess } from '../../../protocol/net/index.js';
import { Semaphore } from '../../../base/tools/index.js';
import type { AgentAccessQuestion, AgentAnswer, TaskOrExecutor } from '../../../protocol/wire/index.js';
import type { CallContext } from '../calls/context.js';
import { allSubjects, containerSubject } from '../calls/subjects.js';
import type { AgentDirectory } from '../../common/names.js';
import type { Questions } from '../../common/questions.js';
import type { AdvertisedNames } from './advertised.js';
import { HttpRefusal } from './exchange.js';

export interface AgentAccess extends Omit<HttpAccess, 'members'> {
  /** Checks the Unix user of a connection to a loopback listener. If it passes, it gets the same access as with `open`. */
  readonly check?: ConnectionCheck | undefined;
}

interface Client {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
}

const CLOSED =
  'This agent serves only its executors and its status over HTTP, since it has no authentication. Use `tepui logs`, ' +
  "`files`, `exec` and `top`, which go through the masters, or set `localUsers` or `http.open: true` in the agent's configuration.";

const LIMITS = {
  /** The most access checks that wait for a master. Further requests queue instead of failing, so a flood locks nobody out. */
  waiting: 256,
  answerMs: 5000,
  /** How often access is checked again while a response, such as that of an exec session, is open. */
  reviewMs: 2000,
} as const;

const LISTINGS: ReadonlySet<Action> = new Set<Action>(['task.read', 'framework.read']);

/** Authorizes requests to the agent's HTTP listener. It asks the masters if they have `auth`, and else applies local rules. */
export class Gate {
  private readonly rules: (AgentAccess & HttpAccess) | undefined;
  private readonly questions: Questions;
  private readonly file: string;
  private readonly logger: Logger;
  /**
   * The masters' `auth.mode`; empty if they have no `auth`. It is kept on disk, so that it also applies right after a
   * restart.
   */
  private mode: string;
  private readonly waiting: Semaphore = new Semaphore(LIMITS.waiting);

  constructor(
    rules: AgentAccess | undefined,
    names: AdvertisedNames,
    questions: Questions,
    directory: AgentDirectory,
    logger: Logger,
  ) {
    this.rules = rules && { ...rules, members: () => names.all() };
    this.questions = questions;
    this.logger = logger;
    this.file = path.join(directory.meta, 'auth-mode');
    this.mode = fs.existsSync(this.file) ? fs.readFileSync(this.file, 'utf8') || 'enforce' : '';
  }

  registered(mode: string): void {
    if (mode === this.mode) return;
    this.mode = mode;
    try {
      if (mode === '') fs.rmSync(this.file, { force: true });
      else fs.writeFileSync(this.file, mode);
    } catch (error) {
      this.logger.warn({ error: String(error) }, "cannot record the masters' auth.mode");
    }
  }

  /**
   * Authorizes a request, and resolves with a context that lists only what the client may see. Rejects with an
   * HttpRefusal or a TepuiError.
   */
  async admit(
    client: Client,
    action: Action,
    calls: CallContext,
    subject: TaskOrExecutor | null = null,
  ): Promise<CallContext> {
    if (ACTIONS[action].grant === 'public') return calls;
    const { headers, method = '', url = '', socket } = client.request;
    const closed = await this.refusalWithoutAuth(client.request, action);
    if (this.mode === '') {
      if (closed !== null) throw new HttpRefusal(403, closed);
      return calls;
    }
    const question = {
      authorization: headers.authorization ?? '',
      address: socket.remoteAddress ?? '',
      route: `${method} ${url.split('?')[0]!.slice(0, 100)}`,
      action,
      // A request that would be refused without `auth` needs valid credentials even in the mode `log`.
      strict: closed !== null,
      subject,
      listed: LISTINGS.has(action) ? allSubjects(calls) : [],
      again: false,
    };
    if (this.mode === 'log' && closed === null) {
      // The answer is ignored. The question only lets the master log what it would refuse.
      if (!this.waiting.isFull) this.ask(question).catch(() => {});
      return calls;
    }
    const { visible, withoutRoot } = await this.ask(question);
    if (withoutRoot && subject !== null) {
      const parent = calls.containers
        .running()
        .find((one) => keyOf(containerSubject(one)) === keyOf(subject));
      if (parent !== undefined) calls.containers.checkNotRoot(parent);
    }
    if (headers.authorization === undefined) this.refuseWebPages(client.request, action);
    if (subject !== null) this.review(client, { ...question, again: true });
    const keys = new Set(question.listed.filter((_, i) => visible[i] === 1).map(keyOf));
    return { ...calls, sees: (one) => keys.has(keyOf(one)) };
  }

  /**
   * Returns why the request would be refused without `auth`, or null. Loopback is not trusted by default, because the
   * agent may be root and every task can reach it there.
   */
  private async refusalWithoutAuth(
    { headers, socket }: IncomingMessage,
    action: Action,
  ): Promise<string | null> {
    const { rules } = this;
    // `agent.call` covers only the route. Each call in it is checked later, with its own action.
    if (action === 'agent.call') return null;
    if (rules === undefined) return action === 'metrics.read' ? null : CLOSED;
    const refusal = accessRefusal(headers, { ...rules, open: true });
    if (action === 'metrics.read' || rules.open) return refusal;
    return rules.check === undefined ? CLOSED : (refusal ?? rules.check(socket));
  }

  /** Throws a 403 for a request that a web page makes through a browser, since the page could use calls that need no token. */
  refuseWebPages({ headers }: IncomingMessage, action: Action): void {
    if (this.rules === undefined || action === 'agent.call') return;
    const refusal = accessRefusal(headers, { ...this.rules, open: true });
    if (refusal !== null) throw new HttpRefusal(403, refusal);
  }

  private async ask(question: AgentAccessQuestion): Promise<AgentAnswer> {
    const signal = AbortSignal.timeout(LIMITS.answerMs);
    let isAsked = false;
    try {
      return await this.waiting.run(() => {
        isAsked = true;
        return this.questions.ask({ kind: 'access', ...question }, signal);
      }, signal);
    } catch (error) {
      if (!isAsked) throw new HttpRefusal(503, 'Too many requests wait for the masters: try again');
      if (error instanceof TepuiError) throw error;
      throw new HttpRefusal(503, 'No master answers, so the credentials cannot be verified: try again');
    }
  }

  /** Rechecks access while the response is open. Only a refusal closes the connection; a failover of the masters does not. */
  private review(client: Client, question: AgentAccessQuestion): void {
    const { request, response } = client;
    setTimeout(() => {
      if (response.writableFinished || request.socket.destroyed) return;
      this.ask(question).then(
        () => this.review(client, question),
        (error: unknown) => {
          const refused =
            error instanceof TepuiError && ['UNAUTHENTICATED', 'PERMISSION_DENIED'].includes(error.code);
          if (refused) request.socket.destroy();
          else this.review(client, question);
        },
      );
    }, LIMITS.reviewMs).unref();
  }
}

function keyOf({ frameworkId, taskId, executorId }: TaskOrExecutor): string {
  return `${frameworkId}\0${taskId}\0${executorId}`;
}
