// The leader's part of one move: it reads each volume from the old agent and writes it to the new one.
import { TepuiError } from '../../../../base/primitives/index.js';
import { asTepuiError } from '../../../../protocol/net/index.js';
import { currentState } from '../../../../consensus/replica/index.js';
import { agentName } from '../../../../consensus/state/index.js';
import type { Given, api } from '../../../../protocol/wire/index.js';
import type { ReleaseRecord } from '../../services/records.js';
import { callVolumes } from '../agent-calls.js';
import type { Adoption, TransferMove } from '../core/move-records.js';
import { afterFailure } from '../core/work.js';
import { limitMbOf, type KnownVolume } from '../inventory.js';
import { volumesOf } from '../../compat/stored-volumes.js';
import { PASSING, LeaderTerm, volumeIn } from './leader-term.js';

const LIMITS = { waitLimitMs: 30_000, retryMs: 100, attempts: 3, reportMs: 2_000 } as const;

/**
 * Drives one transfer or adoption. The agents keep the state of each volume's copy, so the
 * next leader continues where this one stops.
 */
export class MoveCopy {
  private readonly service: string;
  private readonly move: TransferMove | Adoption;
  private readonly leaderTerm: LeaderTerm;
  private readonly warnings: Set<string> = new Set();
  private bytes = 0;
  private reportedMs = -Infinity;

  constructor(leaderTerm: LeaderTerm, service: string, move: TransferMove | Adoption) {
    this.leaderTerm = leaderTerm;
    this.service = service;
    this.move = move;
  }

  /** Fills the target, and records the outcome in the move. Rejects only if it cannot record the outcome. */
  async run(): Promise<void> {
    const { leaderTerm, service } = this;
    const { kind, from, target, volumes = [] } = this.move;
    try {
      for (const { path, directory } of volumes) {
        const at = (place: ReleaseRecord): KnownVolume => volumeIn(leaderTerm.parts, place, path);
        if (kind === 'transfer') await this.copy(at(from), at(target!));
        else if (directory !== undefined) await this.call(at(target!), { verb: 'ADOPT', directory });
      }
    } catch (error) {
      const { message } = asTepuiError(error);
      return leaderTerm.update(service, this.move, (move) => afterFailure(move, message));
    }
    const message = [...this.warnings].join('; ');
    const result = { message, copiedBytes: this.bytes, xattrsVerified: true };
    await leaderTerm.update(service, this.move, (move) => ({ ...move, ...result, state: 'copied' }));
  }

  private async copy(source: KnownVolume, target: KnownVolume): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      try {
        if (!(await this.isEmpty(target))) return await this.checkCopied(source, target);
        return void (this.bytes += await this.transfer(source, target));
      } catch (error) {
        if (asTepuiError(error).code !== 'COPY_LOST' || attempt === LIMITS.attempts) throw error;
      } finally {
        if (this.leaderTerm.leads())
          await Promise.allSettled([source, target].map((one) => this.send(one, { verb: 'CLOSE' })));
      }
    }
  }

  /** Throws unless a target that already has files, as from an earlier attempt, equals the source or the source is empty. */
  private async checkCopied(source: KnownVolume, target: KnownVolume): Promise<void> {
    // Accept the target if the source is empty: the move had finished before a restore of the state brought it back.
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
    const volume = volumesOf(this.leaderTerm.parts.view.world(), holder).find(
      ({ path }) => path === source.path,
    );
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
      // Keep the import alive: the source sends nothing while it hashes a long hole, and the target ends an import that gets no call.
      if (data.length === 0) await this.call(target, { verb: 'WRITE', offset });
      for (const from = offset; offset === from && data.length > 0;)
        ({ offset } = await this.call(target, { verb: 'WRITE', offset, data }));
      this.report(this.bytes + offset);
    }
    // Confirm the leadership first: a replaced leader must not swap the files of an instance that has started again.
    await currentState(this.leaderTerm.parts.replica);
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
    const { clock } = this.leaderTerm.parts;
    for (const sinceMs = clock.monotonicMs(); ;) {
      if (this.leaderTerm.current(this.service, this.move) === null)
        throw new TepuiError('COPY_FAILED', 'the move is over');
      try {
        return await this.send(volume, call);
      } catch (cause) {
        const { code, message } = asTepuiError(cause);
        if (!PASSING.has(code) || clock.monotonicMs() - sinceMs >= LIMITS.waitLimitMs)
          throw new TepuiError(code, `volume ${volume.path} on agent ${agentName(volume.agent)}: ${message}`);
        await this.leaderTerm.pause(LIMITS.retryMs);
      }
    }
  }

  private send({ agent, name }: KnownVolume, call: Given<api.VolumeCall>): Promise<api.VolumeAnswer> {
    return callVolumes(this.leaderTerm.parts, agent, {
      ...call,
      volume: name,
      transfer: `move/${this.move.target!.reservation}`,
    });
  }

  private report(copiedBytes: number): void {
    const nowMs = this.leaderTerm.parts.clock.monotonicMs();
    if (nowMs - this.reportedMs < LIMITS.reportMs) return;
    this.reportedMs = nowMs;
    this.leaderTerm.update(this.service, this.move, (move) => ({ ...move, copiedBytes })).catch(() => {});
  }
}
