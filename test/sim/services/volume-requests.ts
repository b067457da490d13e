import { TepuiError } from '../../../lib/base/primitives/index.js';
import type { Invoke } from '../../../lib/client/operator/services.js';
import { VolumeData } from '../../../lib/client/operator/volume-data.js';
import type { Spec } from '../../../lib/workloads/spec/index.js';
import type { Fleet } from './fleet.js';

const POLL_MS = 500;
/** A move may wait for space or for the disruption budget for ever, so a person cancels it after this long. */
const TIMEOUT_MS = 40_000;

interface MoveRequest {
  readonly name: string;
  readonly ordinal: number;
  /** As it was last listed. */
  state: string;
  untilMs: number;
}

interface Deletion {
  readonly name: string;
  /** Null for all ordinals. */
  readonly ordinal: number | null;
  /** It covers the data that was begun by tasks launched up to this revision. */
  revision: number;
}

/** What people ask to be done with volumes. */
export class VolumeRequests {
  readonly moves: MoveRequest[] = [];
  readonly deletions: Set<Deletion> = new Set();
  readonly client: VolumeData;
  private readonly cluster: Fleet;

  constructor(cluster: Fleet, invoke: Invoke) {
    const { time } = cluster;
    this.cluster = cluster;
    this.client = new VolumeData(
      invoke,
      () => time.process(time.clock()),
      () => `move-${this.moves.length}`,
    );
  }

  /** Begins a move, and follows it to its end. */
  async move(name: string, ordinal: number, toAgentId?: string): Promise<void> {
    const request: MoveRequest = { name, ordinal, state: 'asked', untilMs: Infinity };
    this.moves.push(request);
    try {
      await this.client.move(name, ordinal, toAgentId);
      await this.follow(request);
    } finally {
      request.untilMs = this.cluster.nowMs;
    }
  }

  /** Notes a call that deletes data, unless it is refused. */
  async deleting<T>(name: string, ordinal: number | null, call: Promise<T>): Promise<T> {
    const { time, masters, lagMs } = this.cluster;
    const deletion: Deletion = { name, ordinal, revision: Infinity };
    this.deletions.add(deletion);
    try {
      return await call;
    } catch (error) {
      if (error instanceof TepuiError && error.code !== 'OUTCOME_UNKNOWN') this.deletions.delete(deletion);
      throw error;
    } finally {
      // A launch that was decided before the call may be committed after it.
      time.after(lagMs, () => (deletion.revision = masters.log.stateMachine.revision));
    }
  }

  /** The moves of the spec's own and shared volumes that were under way at some time since then. */
  movesOf({ name, sharedVolumes }: Spec, sinceMs: number): MoveRequest[] {
    const names = [name, ...sharedVolumes.map(({ from }) => from)];
    return this.moves.filter((move) => names.includes(move.name) && move.untilMs >= sinceMs);
  }

  private async follow(request: MoveRequest): Promise<void> {
    const { time } = this.cluster;
    const { name, ordinal } = request;
    const cancelMs = time.nowMs + TIMEOUT_MS;
    while (!['done', 'failed'].includes(request.state)) {
      if (time.nowMs > cancelMs && ['placing', 'waiting'].includes(request.state))
        await this.client.cancelMove(name, ordinal);
      await time.sleep(POLL_MS);
      const move = (await this.client.moves(name)).find((one) => one.ordinal === ordinal);
      if (move === undefined) return;
      if (move.state !== request.state)
        time.note('move', () => `${name} ${ordinal}: ${move.state} ${move.message}`);
      request.state = move.state;
    }
  }
}
