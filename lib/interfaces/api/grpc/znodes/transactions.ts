import type {
  TransactionAnswer,
  ZnodeCaller,
  ZnodeServices,
} from '../../../../cluster/coordination/index.js';
import type { TreeGuard } from '../../../../cluster/master/access/index.js';
import type { Handlers } from '../../../../protocol/net/index.js';
import { retryAdviceOf, type api, type ZnodesMethods } from '../../../../protocol/wire/index.js';
import { znodeCallerOf } from './caller.js';
import { apiStat } from './stat.js';

const NO_SESSION: TransactionAnswer = {
  kind: 'refused',
  code: 'INVALID_ARGUMENT',
  message: 'each transaction on a stream needs a session from Coordination.OpenSession',
  unknown: false,
  operation: null,
};

/** Takes the transactions of one stream, and keeps the session that the stream named last from expiring. */
export class StreamTransactions {
  private readonly transactions: ZnodeServices['transactions'];
  private readonly caller: ZnodeCaller;
  private lastSession = '';
  private release: (() => void) | null = null;

  constructor({ transactions }: ZnodeServices, caller: ZnodeCaller) {
    this.transactions = transactions;
    this.caller = caller;
  }

  transact(request: api.TransactRequest, done: (answer: TransactionAnswer) => void): void {
    this.release ??= this.transactions.sessions.keepAlive(() => this.lastSession);
    this.lastSession = request.session;
    if (request.session === '') done(NO_SESSION);
    else this.transactions.transact(this.caller, request, done);
  }

  closed(): void {
    this.release?.();
  }
}

export function transactionHandlers(
  znodes: ZnodeServices,
  guard: TreeGuard | undefined,
): Pick<Handlers<ZnodesMethods>, 'transact'> {
  return {
    transact: (request, caller) =>
      new Promise((resolve) => {
        znodes.transactions.transact(znodeCallerOf(caller, guard), request, (answer) =>
          resolve(transactReply(request.sequence, answer)),
        );
      }),
  };
}

export function transactReply(sequence: number, answer: TransactionAnswer): api.TransactReply {
  if (answer.kind === 'committed') {
    const results = answer.results.map(({ path, stat, unfinished }) =>
      stat === null ? (unfinished ? { path, unfinished } : { path }) : { path, stat: apiStat(stat) },
    );
    return { sequence, committed: { index: answer.index, term: answer.term, results } };
  }
  const { code, message, unknown, operation } = answer;
  const refused = { code, message, outcome_unknown: unknown, retry: retryAdviceOf(code) };
  return operation === null ? { sequence, refused } : { sequence, refused, failed_operation: operation };
}
