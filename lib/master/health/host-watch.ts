import { TepuiError, type AgentId } from '../../base/index.js';
import { LEVEL_OF_ACCEPT } from '../../state/index.js';
import { hostReport, type api } from '../../wire/index.js';
import { proposeCommand, type MasterContext } from '../context.js';
import { FAILING, HEALTH_NAMESPACE, describeFailure, healthRecord } from './records.js';

const OFFSETS_KEPT = 5;

/** What the heartbeats on one agent's stream say about its host. */
export class HostWatch {
  report: api.HostReport | null = null;
  /** The agent's clock minus this master's, at the last few heartbeats. */
  private readonly offsetsMs: number[] = [];
  private writing = false;

  /** A delayed heartbeat makes the clock look behind, never ahead, so the largest offset is the best. */
  get clockOffsetMs(): number | null {
    return this.offsetsMs.length < OFFSETS_KEPT ? null : Math.max(...this.offsetsMs);
  }

  heartbeat(
    context: MasterContext,
    agentId: AgentId,
    { sentAtMs, report }: { readonly sentAtMs: number; readonly report?: Uint8Array },
  ): void {
    if (this.offsetsMs.push(sentAtMs - context.clock.wallMs()) > OFFSETS_KEPT) this.offsetsMs.shift();
    try {
      if (report !== undefined) this.report = hostReport.decode(report);
    } catch (error) {
      if (!(error instanceof TepuiError)) throw error;
      context.logger.warn(
        { agentId, why: error.message },
        "an agent's report about its host could not be read",
      );
    }
    if (this.report?.checked === true && !this.writing) this.record(context, agentId, this.report.failing);
  }

  /** Each heartbeat compares anew, so a write that is lost needs no retry of its own. */
  private record(context: MasterContext, agentId: AgentId, failing: readonly api.FailingHostCheck[]): void {
    const { machine } = context.replica;
    const key = FAILING + agentId;
    const stored = machine.store.get(HEALTH_NAMESPACE, key);
    if (stored === null && failing.length === 0) return;
    const before = stored && healthRecord.decode(stored.value);
    const after = { since_ms: before?.since_ms ?? context.clock.wallMs(), failing };
    if (before !== null && describeFailure(before) === describeFailure(after)) return;
    if (!context.replica.allKnow(LEVEL_OF_ACCEPT) || machine.alarm !== null) return;
    const value = failing.length === 0 ? null : healthRecord.encode(after);
    const writes = [{ namespace: HEALTH_NAMESPACE, key, expectedVersion: stored?.version ?? 0, value }];
    this.writing = true;
    proposeCommand(context, { kind: 'records-write', term: 0, writes }, () => (this.writing = false));
  }
}
