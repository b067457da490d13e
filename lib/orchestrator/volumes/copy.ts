// The leader's part of one move: it reads each volume from the old agent and writes it to the new one.
import { TepuiError, type AgentId, type ErrorCode } from '../../base/index.js';
import { asTepuiError } from '../../net/index.js';
import { commit, currentState } from '../../replica/index.js';
import { agentName } from '../../state/index.js';
import type { Given, api } from '../../wire/index.js';
import { NAMESPACE, encodeRecord } from '../engine/records.js';
import { moveKey, type Move } from './core/move-records.js';
import { ServiceRecords, type Release } from '../services/records.js';
import { callVolumes, copiesXattrs, type VolumeParts } from './agent-calls.js';
import { limitMbOf, volumesOn, type KnownVolume } from './inventory.js';
import { volumesOf } from './stored.js';

const LIMITS = { patienceMs: 30_000, retryMs: 100, attempts: 3, reportMs: 2_000 } as const;

const PASSING: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'AGENT_UNREACHABLE',
  'DEADLINE',
  'OVERLOADED',
  'NO_LEADER',
  'OUTCOME_UNKNOWN',
  'VOLUME_IN_USE',
]);

/** The agents keep the state of each volume's copy under the move's id, so the next leader goes on where this one stops. */
export class MoveCopy {
  private readonly parts: VolumeParts;
  private readonly service: string;
  private readonly move: Move;
  private readonly term: number;
  private readonly warnings: Set<string> = new Set();
  /** The names of the agents that were too old for extended attributes at some call. */
  private readonly oldAgents: Set<string> = new Set();
  private bytes = 0;
  private reportedMs = -Infinity;

  constructor(parts: VolumeParts, service: string, move: Move, term: number) {
    this.parts = parts;
    this.service = service;
    this.move = move;
    this.term = term;
  }

  /** Rejects only if it cannot record the outcome. */
  async run(): Promise<void> {
    const { adoption, from, target, volumes = [] } = this.move;
    try {
      for (const { path, directory } of volumes) {
        if (adoption !== true) await this.copy(this.volumeAt(from, path), this.volumeAt(target!, path));
        else if (directory !== undefined)
          await this.call(this.volumeAt(target!, path), { verb: 'ADOPT', directory });
      }
    } catch (error) {
      const { code, message } = asTepuiError(error);
      // An adoption is tried again, since some of its volumes may be in their new place.
      if (adoption === true) return this.record({ message });
      const names = [...this.oldAgents].join(' and ');
      const advice = `; if the volume has extended attributes or ACLs, upgrade ${names} first`;
      return this.record({ abort: code === 'COPY_FAILED' && names !== '' ? message + advice : message });
    }
    await this.record({
      state: 'copied',
      message: [...this.warnings].join('; '),
      copiedBytes: this.bytes,
      xattrsVerified: this.oldAgents.size === 0,
    });
  }

  private async copy(source: KnownVolume, target: KnownVolume): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      try {
        if (!(await this.isEmpty(target))) return await this.checkCopied(source, target);
        return void (this.bytes += await this.transfer(source, target));
      } catch (error) {
        if (asTepuiError(error).code !== 'COPY_LOST' || attempt === LIMITS.attempts) throw error;
      } finally {
        if (this.leads())
          await Promise.allSettled([source, target].map((one) => this.send(one, { verb: 'CLOSE' })));
      }
    }
  }

  /** The target has files from an earlier leader's copy, or from an instance before a restore. They are never replaced. */
  private async checkCopied(source: KnownVolume, target: KnownVolume): Promise<void> {
    // A restore has taken the masters back into a move that was finished.
    if (await this.isEmpty(source)) return;
    if ((await this.digestOf(source)) !== (await this.digestOf(target)))
      throw new TepuiError(
        'COPY_FAILED',
        `volume ${target.name.id} on agent ${agentName(target.agent)} has other files, which may be newer; both copies are kept`,
      );
  }

  private async digestOf(volume: KnownVolume): Promise<string> {
    await this.call(volume, { verb: 'CLOSE' });
    await this.call(volume, { verb: 'START_EXPORT', exact: true });
    for (let offset = 0; ;) {
      const reply = await this.read(volume, offset);
      if (reply.done) return reply.digest;
      offset = reply.offset;
    }
  }

  private async read(volume: KnownVolume, offset: number): Promise<api.TransferReply> {
    const reply = await this.call(volume, { verb: 'READ', offset });
    for (const warning of reply.warnings) this.warnings.add(`volume ${volume.path}: ${warning}`);
    return reply;
  }

  private async transfer(source: KnownVolume, target: KnownVolume): Promise<number> {
    const holder = { name: this.service, ordinal: this.move.ordinal };
    const volume = volumesOf(this.parts.view.world(), holder).find(({ path }) => path === source.path);
    await this.call(source, {
      verb: 'START_EXPORT',
      exact: true,
      used: volume?.wasUsed,
    });
    let { offset } = await this.call(target, {
      verb: 'START_IMPORT',
      exact: true,
      size_mb: limitMbOf(volume, target),
    });
    for (;;) {
      const { data, done, digest } = await this.read(source, offset);
      if (done) {
        while (!(await this.call(target, { verb: 'WRITE', offset, last: true, digest })).done);
        break;
      }
      for (const from = offset; offset === from && data.length > 0;)
        ({ offset } = await this.call(target, { verb: 'WRITE', offset, data }));
      this.report(this.bytes + offset);
    }
    // A leader that was replaced must not swap the files of an instance that runs by now.
    await currentState(this.parts.replica);
    await this.call(target, { verb: 'COMMIT' });
    return offset;
  }

  private async isEmpty(volume: KnownVolume): Promise<boolean> {
    return (await this.ask(volume, { verb: 'INSPECT', exact: true })).empty;
  }

  private async call(volume: KnownVolume, call: Given<api.VolumeCall>): Promise<api.TransferReply> {
    return (await this.ask(volume, call)).transfer!;
  }

  private async ask(volume: KnownVolume, call: Given<api.VolumeCall>): Promise<api.VolumeAnswer> {
    const { clock, timers } = this.parts;
    for (const sinceMs = clock.monotonicMs(); ;) {
      if (this.current() === null) throw new TepuiError('COPY_FAILED', 'the move is over');
      try {
        return await this.send(volume, call);
      } catch (cause) {
        const { code, message } = asTepuiError(cause);
        if (!PASSING.has(code) || clock.monotonicMs() - sinceMs >= LIMITS.patienceMs)
          throw new TepuiError(code, `volume ${volume.path} on agent ${agentName(volume.agent)}: ${message}`);
        await new Promise<void>((resolve) => timers.after(LIMITS.retryMs, resolve));
      }
    }
  }

  private send({ agent, name }: KnownVolume, call: Given<api.VolumeCall>): Promise<api.VolumeAnswer> {
    const present = this.parts.replica.machine.agents.get(agent.agentId) ?? agent;
    if (!copiesXattrs(present)) this.oldAgents.add(agentName(agent));
    return callVolumes(this.parts, agent, {
      ...call,
      volume: name,
      transfer: `move/${this.move.target!.reservation}`,
    });
  }

  private volumeAt({ agentId, reservation }: Release, path: string): KnownVolume {
    const agent = this.parts.replica.machine.agents.get(agentId as AgentId);
    const found =
      agent && volumesOn(agent).find((one) => one.reservation === reservation && one.path === path);
    if (!found)
      throw new TepuiError('UNKNOWN_VOLUME', `agent ${agentId} has no volume ${path} of the instance`);
    return found;
  }

  private report(copiedBytes: number): void {
    const nowMs = this.parts.clock.monotonicMs();
    if (nowMs - this.reportedMs < LIMITS.reportMs) return;
    this.reportedMs = nowMs;
    this.record({ copiedBytes }).catch(() => {});
  }

  private async record(change: Partial<Move>): Promise<void> {
    for (let record = this.current(); record !== null; record = this.current()) {
      const { key, version: expectedVersion } = record;
      const changed = { ...record.value, ...change };
      if (JSON.stringify(changed) === JSON.stringify(record.value)) return;
      const writes = [{ namespace: NAMESPACE, key, expectedVersion, value: encodeRecord(changed) }];
      try {
        return void (await commit(this.parts.replica, { kind: 'records-write', term: this.term, writes }));
      } catch (error) {
        if (asTepuiError(error).code !== 'BAD_VERSION') throw error;
      }
    }
  }

  /** The move's record, while this master leads and the copy is wanted. */
  private current() {
    const record = this.parts.view.world().record<Move>(moveKey(this.records(), this.move.ordinal));
    const isSame = record?.value.target?.reservation === this.move.target!.reservation;
    return this.leads() && record !== null && isSame && wantsCopy(record.value) ? record : null;
  }

  private leads(): boolean {
    const { kind, term } = this.parts.replica.leadership();
    return kind === 'leading' && term === this.term;
  }

  private records(): ServiceRecords {
    return new ServiceRecords(this.parts.view.world(), this.service);
  }
}

export function wantsCopy({ state, abort }: Move): boolean {
  return state === 'copying' && abort === undefined;
}
