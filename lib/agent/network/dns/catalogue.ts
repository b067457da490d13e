import { setMaxListeners } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { TepuiError, type Logger } from '../../../base/primitives/index.js';
import { CatalogueCopy } from '../../../workloads/dns/catalogue-copy/index.js';
import type { DnsEndpoint } from '../../../workloads/dns/index.js';
import { CATALOGUE_CHANGE, NAME_RECORDS, type api } from '../../../protocol/wire/index.js';
import type { Questions } from '../../common/questions.js';

/** The pause between requests for the catalogue, so that changes in quick succession arrive in one message. */
const GATHER_MS = 100;
const RETRY_MS = 1000;
const QUESTION_LIMIT_MS = 2000;
/** The most name lookups that may wait for the master at once, so that a task cannot flood it. */
const QUESTION_LIMIT = 32;

/** An agent's copy of the service catalogue. It is updated from the masters only while it has a watcher. */
export class AgentCatalogue {
  /** Whether the catalogue is too large to copy. The copy is then stale, so lookups must ask a master. */
  isTooLarge = false;
  private readonly questions: Pick<Questions, 'ask'>;
  private readonly logger: Logger;
  private readonly copy: CatalogueCopy;
  private readonly watchers: Set<() => void> = new Set();
  private readonly asked: Map<string, Promise<DnsEndpoint[] | null>> = new Map();
  private loaded: Promise<unknown> | null = null;
  /** Aborts when the agent's connection to its master ends. Null while there is no connection. */
  private stream: AbortController | null = null;
  private following: AbortSignal | null = null;

  constructor(file: string, questions: Pick<Questions, 'ask'>, logger: Logger) {
    this.questions = questions;
    this.logger = logger;
    this.copy = new CatalogueCopy(file, (message) => logger.warn({}, message));
  }

  get services(): ReadonlyMap<string, api.DiscoveredService> {
    return this.copy.services;
  }

  get tasks(): ReadonlyMap<string, api.NetworkTask> {
    return this.copy.tasks;
  }

  /** Reads the saved copy, once. Call it before `watch`. */
  async load(): Promise<void> {
    await (this.loaded ??= this.copy.load());
  }

  /** Calls `watcher` after each change. Returns a function that stops the watching. */
  watch(watcher: () => void): () => void {
    this.watchers.add(watcher);
    this.startFollowing();
    return () => void this.watchers.delete(watcher);
  }

  connected(): void {
    this.stream = new AbortController();
    setMaxListeners(QUESTION_LIMIT + 1, this.stream.signal);
    this.startFollowing();
  }

  disconnected(): void {
    this.stream?.abort(noMaster());
    this.stream = null;
  }

  close(): Promise<void> {
    this.disconnected();
    return this.copy.close();
  }

  private startFollowing(): void {
    const signal = this.stream?.signal;
    if (signal === undefined || signal === this.following || this.watchers.size === 0) return;
    this.following = signal;
    void this.follow(signal);
  }

  private async follow(signal: AbortSignal): Promise<void> {
    const { questions, logger } = this;
    let failure: string | null = null;
    while (!signal.aborted && this.watchers.size > 0) {
      try {
        const { names } = await questions.ask({ kind: 'catalogue', digest: this.copy.digest }, signal);
        this.change(CATALOGUE_CHANGE.decode(names!));
        failure = null;
      } catch (error) {
        const { code, message } = error as TepuiError;
        if (code !== failure && code !== 'NO_LEADER')
          logger.warn({ code, error: message }, 'cannot copy the catalogue');
        if (code === 'TOO_LARGE' && !this.isTooLarge) {
          this.isTooLarge = true;
          for (const watcher of this.watchers) watcher();
        }
        failure = code;
      }
      await pause(failure === null ? GATHER_MS : RETRY_MS, undefined, { ref: false });
    }
    if (this.following === signal) this.following = null;
  }

  private change(change: api.CatalogueChange): void {
    this.copy.apply(change);
    this.isTooLarge = false;
    for (const watcher of this.watchers) watcher();
  }

  /** Asks the master for the endpoints of a name that the copy lacks, such as a task's. Null means no such name. */
  ask(name: string): Promise<DnsEndpoint[] | null> {
    const { stream, asked } = this;
    if (stream === null) throw noMaster();
    if (asked.has(name)) return asked.get(name)!;
    if (asked.size >= QUESTION_LIMIT)
      throw new TepuiError('OVERLOADED', `${asked.size} questions about names wait for the master`);
    const answer = this.askMaster(name, stream.signal).finally(() => asked.delete(name));
    asked.set(name, answer);
    return answer;
  }

  private async askMaster(name: string, stream: AbortSignal): Promise<DnsEndpoint[] | null> {
    const own = new AbortController();
    const giveUp = (): void => own.abort(noMaster());
    const timer = setTimeout(giveUp, QUESTION_LIMIT_MS);
    stream.addEventListener('abort', giveUp);
    try {
      const { names } = await this.questions.ask({ kind: 'name', name }, own.signal);
      const { exists, endpoints } = NAME_RECORDS.decode(names ?? new Uint8Array(0));
      return exists ? endpoints.map(({ host, port }) => ({ host, port: port || undefined })) : null;
    } finally {
      clearTimeout(timer);
      stream.removeEventListener('abort', giveUp);
    }
  }
}

function noMaster(): TepuiError {
  return new TepuiError(
    'NO_LEADER',
    "the name is not in this agent's copy of the catalogue, and no master answers",
  );
}
