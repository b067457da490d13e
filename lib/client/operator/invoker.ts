import type { Given, Unary } from '../../protocol/wire/index.js';

/** The method `Operator.invoke`, for the parts of `Operator` that call the masters through it. */
export interface Invoker {
  invoke<Request, Reply>(
    method: Unary<Request, Reply>,
    request: Given<Request>,
    timeoutMs?: number,
    attemptMs?: number,
  ): Promise<Reply>;
}
