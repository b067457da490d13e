// What the leader's work on a move and on a restore share.
import { TepuiError, type AgentId, type ErrorCode } from '../../base/index.js';
import { asTepuiError } from '../../net/index.js';
import { commit } from '../../replica/index.js';
import { NAMESPACE, encodeRecord } from '../engine/records.js';
import type { StoredRecord } from '../engine/world.js';
import { ServiceRecords, type Release } from '../services/records.js';
import type { VolumeParts } from './agent-calls.js';
import { moveKey, type Move } from './core/move-records.js';
import { volumesOn, type KnownVolume } from './inventory.js';

export const PASSING: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'AGENT_UNREACHABLE',
  'DEADLINE',
  'OVERLOADED',
  'NO_LEADER',
  'OUTCOME_UNKNOWN',
  'VOLUME_IN_USE',
]);

/** The record of a move, for as long as this master leads and its work is wanted. */
export class LedMove {
  private readonly parts: VolumeParts;
  private readonly key: string;
  private readonly move: Move;
  private readonly term: number;
  private readonly isWanted: (move: Move, version: number) => boolean;

  constructor(
    parts: VolumeParts,
    service: string,
    move: Move,
    term: number,
    isWanted: (move: Move, version: number) => boolean,
  ) {
    this.parts = parts;
    this.key = moveKey(new ServiceRecords(parts.view.world(), service), move.ordinal);
    this.move = move;
    this.term = term;
    this.isWanted = isWanted;
  }

  async update(change: Partial<Move> | ((move: Move) => Partial<Move>)): Promise<void> {
    for (let record = this.current(); record !== null; record = this.current()) {
      const { key, value, version: expectedVersion } = record;
      const changed = { ...value, ...(typeof change === 'function' ? change(value) : change) };
      if (JSON.stringify(changed) === JSON.stringify(value)) return;
      const writes = [{ namespace: NAMESPACE, key, expectedVersion, value: encodeRecord(changed) }];
      try {
        return void (await commit(this.parts.replica, { kind: 'records-write', term: this.term, writes }));
      } catch (error) {
        if (asTepuiError(error).code !== 'BAD_VERSION') throw error;
      }
    }
  }

  current(): StoredRecord<Move> | null {
    const record = this.parts.view.world().record<Move>(this.key);
    if (record === null || !this.leads()) return null;
    const { value, version } = record;
    const isSame = value.id === this.move.id && value.target?.reservation === this.move.target!.reservation;
    return isSame && this.isWanted(value, version) ? record : null;
  }

  leads(): boolean {
    const { kind, term } = this.parts.replica.leadership();
    return kind === 'leading' && term === this.term;
  }
}

export function volumeIn(
  { replica }: VolumeParts,
  { agentId, reservation }: Release,
  path: string,
): KnownVolume {
  const agent = replica.machine.agents.get(agentId as AgentId);
  const found = agent && volumesOn(agent).find((one) => one.reservation === reservation && one.path === path);
  if (!found)
    throw new TepuiError('UNKNOWN_VOLUME', `agent ${agentId} has no volume ${path} of the instance`);
  return found;
}
