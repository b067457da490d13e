import { TepuiError } from '../primitives/index.js';

export interface QueueLimits {
  readonly requestsPerPrincipal: number;
  readonly bytesPerPrincipal: number;
  readonly bytes: number;
}

export interface QueuedWork {
  /** The team, or the principal if it has none. */
  readonly principal: string;
  readonly sizeBytes: number;
  /** The time that it has had so far. */
  usedMs: number;
}

interface Account<T> {
  readonly requests: Set<T>;
  sizeBytes: number;
  usedMs: number;
}

/** Requests that share one thread. The principal that has had the least time goes next, with its request that has had the least. */
export class FairQueue<T extends QueuedWork> {
  private readonly limits: QueueLimits;
  private readonly accounts: Map<string, Account<T>> = new Map();
  private sizeBytes = 0;

  constructor(limits: QueueLimits) {
    this.limits = limits;
  }

  /** Throws OVERLOADED. */
  add(request: T): void {
    const { requestsPerPrincipal, bytesPerPrincipal, bytes } = this.limits;
    // A newcomer starts level with the others, so that it neither waits for them nor shuts them out.
    const account = this.accounts.get(request.principal) ?? {
      requests: new Set<T>(),
      sizeBytes: 0,
      usedMs: leastUsed(this.accounts.values())?.usedMs ?? 0,
    };
    if (account.requests.size >= requestsPerPrincipal) throw full(`${requestsPerPrincipal} of your requests`);
    if (account.sizeBytes >= bytesPerPrincipal) throw full(`${bytesPerPrincipal} bytes of your requests`);
    if (this.sizeBytes >= bytes) throw full(`${bytes} bytes of requests`);
    this.accounts.set(request.principal, account);
    account.requests.add(request);
    account.sizeBytes += request.sizeBytes;
    this.sizeBytes += request.sizeBytes;
  }

  /** The request stays in the queue. */
  next(): T | undefined {
    return leastUsed(leastUsed(this.accounts.values())?.requests ?? []);
  }

  charge(request: T, ms: number): void {
    request.usedMs += ms;
    this.accounts.get(request.principal)!.usedMs += ms;
  }

  remove(request: T): void {
    const account = this.accounts.get(request.principal)!;
    account.requests.delete(request);
    account.sizeBytes -= request.sizeBytes;
    this.sizeBytes -= request.sizeBytes;
    if (account.requests.size === 0) this.accounts.delete(request.principal);
  }
}

function leastUsed<T extends { readonly usedMs: number }>(all: Iterable<T>): T | undefined {
  let least: T | undefined;
  for (const one of all) if (least === undefined || one.usedMs < least.usedMs) least = one;
  return least;
}

function full(what: string): TepuiError {
  return new TepuiError('OVERLOADED', `${what} wait to be parsed on this master; try again later`);
}
