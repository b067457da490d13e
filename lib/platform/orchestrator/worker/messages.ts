// The messages between a master and its orchestrator thread.
import type { ErrorCode } from '../../../base/primitives/index.js';
import type { RequestAnswer, ResourceRequest, Survey } from '../../../base/resources/index.js';
import type { SchedulerReply, SchedulerRequest, agent, api } from '../../../protocol/wire/index.js';
import type { EncodedWrite } from '../engine/ports.js';
import type { Changes } from '../engine/world.js';

export interface WorkerCalls {
  write(writes: readonly EncodedWrite[]): Promise<number>;
  containers(agentId: string): Promise<readonly agent.ResponseGetContainersContainer[]>;
  rewrite(request: {
    readonly agentId: string;
    readonly call: api.RewriteCall;
  }): Promise<Pick<api.AgentReply, 'busy'>>;
  survey(waiting: readonly string[]): Promise<Survey | null>;
  obtain(call: {
    readonly waiting: readonly string[];
    readonly requests: readonly ResourceRequest[];
    readonly kept: ResourceRequest['parts'];
  }): Promise<readonly RequestAnswer[]>;
  openSession(request: object): Promise<api.OpenSessionReply>;
  /** The SDK calls this as a liveness probe while its calls are slow, and ignores the answer. */
  status(request: object): Promise<object>;
  closeSession(request: { readonly session: string }): Promise<object>;
}

export interface WorkerError {
  readonly code: ErrorCode;
  readonly message: string;
}

export type ToMaster =
  | {
      readonly kind: 'call';
      readonly id: number;
      readonly method: keyof WorkerCalls;
      readonly argument: unknown;
    }
  /** A request on a scheduler stream. The first request opens the stream. */
  | { readonly kind: 'request'; readonly stream: number; readonly request: SchedulerRequest }
  | { readonly kind: 'cancel'; readonly stream: number }
  | {
      readonly kind: 'log';
      readonly level: 'info' | 'warn' | 'error';
      readonly fields: object;
      readonly message: string;
    };

export type ToWorker =
  | { readonly kind: 'answer'; readonly id: number; readonly value?: unknown; readonly fault?: WorkerError }
  | { readonly kind: 'stirred' }
  | { readonly kind: 'confirmed'; readonly routes: api.ConfirmRoutesRequest }
  | { readonly kind: 'reply'; readonly stream: number; readonly reply: SchedulerReply }
  | { readonly kind: 'ended'; readonly stream: number; readonly fault: WorkerError };

export interface WorkerBatch {
  readonly changes: Changes;
  /** The messages, or null while more changes follow. A message is delivered only after the changes that led to it. */
  readonly messages: readonly ToWorker[] | null;
}

/** One end of the channel between the master and its thread: the methods that `MessagePort` and `Worker` share. */
export interface WorkerPort<In, Out> {
  on(event: 'message', listener: (message: In) => void): unknown;
  postMessage(message: Out): void;
}
