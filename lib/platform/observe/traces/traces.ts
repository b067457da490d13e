import type { Context, Span } from '@opentelemetry/api';
import type { Access } from '../../../protocol/auth/index.js';
import type { FrameworkId, TaskId } from '../../../base/primitives/index.js';
import {
  callOf,
  type AccessHooks,
  type AuthenticatedCall,
  type CallOutcome,
} from '../../../cluster/master/index.js';
import { TASK_STATE, isTerminal, type TaskView } from '../../../consensus/state/index.js';
import { outcomeOf } from '../metrics/calls.js';
import { stateWord } from '../timeline/task-events.js';
import type { TraceProvider } from './provider.js';

const TRACEPARENT = /^00-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})$/;
/** These actions are not traced, since probes and scrapes would be most of the traces. */
const UNTRACED: ReadonlySet<string> = new Set(['health.read', 'metrics.read', 'ui.read']);
/** The most launches that are traced at once. Beyond that, the span of the oldest launch is given up. */
const MOST_LAUNCHES = 20_000;

interface Launch {
  readonly commit: Span;
  /** The task's `launch` span. Null until the launch is applied. */
  span: Span | null;
}

/**
 * Records a trace span for each call, except streams and `UNTRACED` actions. An ACCEPT has a child span `commit`, which has
 * a span `launch` for each task until that task runs. The master that took the call applies all those entries too, so no
 * trace context travels in the log.
 */
export class Traces implements AccessHooks {
  private readonly provider: TraceProvider;
  private readonly calls = new WeakMap<AuthenticatedCall, Span>();
  private readonly launches = new Map<string, Launch>();

  constructor(provider: TraceProvider) {
    this.provider = provider;
  }

  admitted(call: AuthenticatedCall): ((outcome: CallOutcome) => void) | undefined {
    if (call.stream || UNTRACED.has(call.action)) return undefined;
    const { api, tracer } = this.provider;
    const attributes = { 'tepui.action': call.action, 'enduser.id': call.principal.name };
    const span = tracer.startSpan(
      call.route,
      { kind: api.SpanKind.SERVER, attributes },
      this.remoteParent(call),
    );
    this.calls.set(call, span);
    return (outcome) => {
      span.setAttribute('tepui.outcome', outcome.error?.code ?? String(outcome.status ?? 'ok'));
      this.end(
        span,
        outcomeOf(outcome) === 'failed' ? (outcome.error?.code ?? `status ${outcome.status}`) : null,
      );
    };
  }

  accepting(
    frameworkId: FrameworkId,
    taskIds: readonly TaskId[],
    access: Access,
  ): (refusal: string | null) => void {
    const { tracer } = this.provider;
    const call = callOf(access);
    const callSpan = call && this.calls.get(call);
    const parent = callSpan ? this.below(callSpan) : this.remoteParent(call);
    const accept = tracer.startSpan(
      'ACCEPT',
      { attributes: { 'tepui.framework.id': frameworkId, 'tepui.tasks': taskIds.length } },
      parent,
    );
    if (!accept.isRecording()) return () => undefined;
    const commit = tracer.startSpan('commit', {}, this.below(accept));
    const keys = taskIds.map((taskId) => keyOf(frameworkId, taskId));
    for (const key of keys) if (!this.launches.has(key)) this.launches.set(key, { commit, span: null });
    for (const key of this.launches.keys()) {
      if (this.launches.size <= MOST_LAUNCHES) break;
      this.finish(key, 'the task did not report back');
    }
    return (refusal) => {
      for (const key of keys) if (this.launches.get(key)?.span === null) this.launches.delete(key);
      this.end(commit, refusal);
      this.end(accept, refusal);
    };
  }

  taskChanged({ frameworkId, taskId, agentId, state, launchedRevision }: TaskView): void {
    const key = keyOf(frameworkId, taskId);
    const launch = this.launches.get(key);
    if (launch === undefined) return;
    if (state === TASK_STATE.STAGING && launch.span === null) {
      this.end(
        launch.commit.isRecording()
          ? launch.commit.setAttribute('tepui.revision', launchedRevision)
          : launch.commit,
        null,
      );
      const attributes = { 'tepui.task.id': taskId, 'tepui.agent.id': agentId };
      launch.span = this.provider.tracer.startSpan('launch', { attributes }, this.below(launch.commit));
    } else if (launch.span !== null) {
      launch.span.addEvent(stateWord(state));
      if (state === TASK_STATE.RUNNING || state === TASK_STATE.FINISHED) this.finish(key, null);
      else if (isTerminal(state)) this.finish(key, stateWord(state));
    }
  }

  private finish(key: string, failure: string | null): void {
    const span = this.launches.get(key)?.span;
    this.launches.delete(key);
    if (span) this.end(span, failure);
  }

  private end(span: Span, failure: string | null): void {
    if (!span.isRecording()) return;
    if (failure !== null) span.setStatus({ code: this.provider.api.SpanStatusCode.ERROR, message: failure });
    span.end();
  }

  private below(span: Span): Context {
    const { trace, ROOT_CONTEXT } = this.provider.api;
    return trace.setSpan(ROOT_CONTEXT, span);
  }

  private remoteParent(call: AuthenticatedCall | null): Context {
    const { trace, ROOT_CONTEXT } = this.provider.api;
    const [, traceId, spanId, flags] = TRACEPARENT.exec(call?.traceparent ?? '') ?? [];
    if (traceId === undefined) return ROOT_CONTEXT;
    return trace.setSpanContext(ROOT_CONTEXT, {
      traceId,
      spanId: spanId!,
      traceFlags: Number.parseInt(flags!, 16),
      isRemote: true,
    });
  }
}

function keyOf(frameworkId: string, taskId: string): string {
  return `${frameworkId}\n${taskId}`;
}
