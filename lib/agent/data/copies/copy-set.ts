import path from 'node:path';
import { MEGABYTE } from '../../../base/primitives/index.js';
import {
  CopyGrants,
  NO_TERMS,
  mayStartUser,
  remainingShutdownStage,
  type CopyRenewal,
  type LeaseTerms,
  type ShutdownNotice,
} from '../../../workloads/leases/index.js';
import { syncFileSystem } from '../../../base/tools/index.js';
import { copyHeadroomBytes, type api } from '../../../protocol/wire/index.js';
import { removeTree } from '../../common/confined/index.js';
import { directoriesIn } from '../../common/names.js';
import { Chore } from './chore.js';
import { Members } from './members.js';
import { createPrimary, demote, promote, stopTasks, unpackLastSnapshot } from './roles.js';
import { Serial } from './serial.js';
import { SetShutdown } from './shutdown.js';
import { SetDisk, type SpaceNeed } from './store/disk.js';
import { WORK } from './store/layout.js';
import { CopySetSnapshots, removeWithSubvolumes } from './store/snapshots.js';
import { StateFile, type LocalSetMember, type SetState } from './store/state.js';
import type { CopyIdentity } from './stream/identity.js';
import { CopyReceiver } from './stream/receiver.js';
import { CopySender } from './stream/sender.js';
import type { CopyPorts, SetParts } from './types.js';

const DEFAULT_INTERVAL_MS = 3000;
const UNPLANNED_COPY_MS = 3_600_000;

/**
 * A copy set on this agent: volumes that are replicated together, of which the agent is the primary or holds a copy. A
 * method that resolves with false is waiting for tasks, and must be called again.
 */
export class LocalCopySet {
  readonly members: Members;
  readonly receiver: CopyReceiver;
  readonly shutdown: SetShutdown;
  /** A counter that rises whenever a task or an import may begin to write to one of the set's volumes. */
  writers: number = 0;
  isDeleted: boolean = false;
  private readonly parts: SetParts;
  private readonly closed: AbortController = new AbortController();
  private readonly chores: Readonly<Record<'role' | 'space' | 'trash' | 'content', Chore>>;
  /** The set's volumes that the masters have destroyed. Their files go to the trash instead of being moved out. */
  private readonly destroyed: WeakSet<LocalSetMember> = new WeakSet();
  private readonly grants: CopyGrants;
  private sender: CopySender | undefined;
  private wasOpened: boolean = false;
  private hasGarbage: boolean = true;
  private plannedAtMs: number;
  private roundAtMs: number = -Infinity;

  /** Creates a new set from `plan`. Without a plan, it reads the set's state from `directory`. */
  constructor(ports: CopyPorts, identity: CopyIdentity, directory: string, plan?: api.CopySetPlan) {
    const disk = new SetDisk(directory, ports.settings);
    this.parts = {
      ...ports,
      identity,
      directory,
      disk,
      state: new StateFile(directory, plan),
      snapshots: new CopySetSnapshots(disk.mount),
      serial: new Serial(),
      need: () => this.spaceNeed(),
      closed: this.closed.signal,
    };
    this.plannedAtMs = ports.clock.monotonicMs();
    this.grants = new CopyGrants(ports.clock.monotonicMs());
    this.members = new Members(this.parts);
    this.receiver = new CopyReceiver(this.parts, () => this.open());
    this.shutdown = new SetShutdown(this.parts, this);
    this.chores = {
      role: new Chore(ports, 2000, () => this.parts.serial.run(() => this.maintain())),
      space: new Chore(ports, 1000, () => this.keepSpace()),
      content: new Chore(ports, 1000, () => {
        if (this.sender !== undefined) this.members.checkCanBeCopied();
      }),
      trash: new Chore(ports, 10_000, () => this.fillTrash()),
    };
  }

  get state(): SetState {
    return this.parts.state.value;
  }

  get isPrimary(): boolean {
    return this.state.live !== null && this.state.liveEpoch === this.state.epoch;
  }

  get isOpen(): boolean {
    return this.wasOpened && this.parts.disk.isMounted;
  }

  get isWritten(): boolean {
    const { users, mayBeUsed } = this.parts;
    return this.members.all.some(
      (one) => users.isWritten(this.members.directoryOf(one)) || mayBeUsed(one.volume),
    );
  }

  get terms(): LeaseTerms {
    return termsOf(this.state.lease);
  }

  get isSealed(): boolean {
    return !mayStartUser(this.terms, this.shutdown);
  }

  /** Mounts the set's file system after a restart of the agent. If that fails, `tick` retries and reports the failure. */
  async recover(): Promise<void> {
    await this.parts.serial.run(() => this.open()).catch(() => {});
  }

  /** Records the masters' plan for this copy set. Undefined means that they no longer want the set on this agent. */
  learn(plan: api.CopySetPlan | undefined): void {
    const { state, agentId } = this.parts;
    const peers = [plan?.primary, ...(plan?.copies ?? [])];
    state.assume({ isPlanned: peers.some((peer) => peer?.agent_id === agentId()) });
    if (plan === undefined || plan.epoch < this.state.epoch) return;
    if (plan.epoch > this.state.epoch) this.receiver.abort();
    const staysPrimary = this.isPrimary && plan.primary?.agent_id === agentId();
    state.assume({ plan, epoch: plan.epoch, ...(staysPrimary && { liveEpoch: plan.epoch }) });
  }

  tick(): void {
    if (this.closed.signal.aborted) return;
    if (this.state.live !== null && !this.isPrimary) stopTasks(this.parts, this.members);
    for (const chore of Object.values(this.chores)) void chore.run();
    const nowMs = this.parts.clock.monotonicMs();
    if (this.state.isPlanned) this.plannedAtMs = nowMs;
    if (nowMs - this.roundAtMs >= (this.state.plan.interval_ms || DEFAULT_INTERVAL_MS)) this.startRound();
  }

  status(): api.CopySetStatus {
    const { plan, epoch, live, members, outgoing, notice } = this.state;
    const snapshot = this.receiver.status();
    return {
      id: plan.id,
      epoch,
      primary: live !== null,
      fault: Object.values(this.chores).find(({ fault }) => fault !== '')?.fault ?? '',
      members: this.receiver.last?.members ?? members.map(({ name }) => name),
      copies: [],
      ...(outgoing.length > 0 && { outgoing: outgoing.length }),
      ...(snapshot && { snapshot }),
      ...(live === null && { grant: this.lastGrant(snapshot) }),
      ...(notice && { shutdown: { version: notice.version, sealed: notice.isSealed } }),
      ...this.sender?.status(),
    };
  }

  renewLease(request: CopyRenewal): 'granted' | 'refused' {
    const { epoch, live } = this.state;
    return this.grants.renew({ epoch, isPrimary: live !== null }, request, this.parts.clock.monotonicMs());
  }

  saveLease(lease: SetState['lease']): void {
    this.parts.state.save({ lease, shutdown: remainingShutdownStage(termsOf(lease), this.shutdown) });
  }

  hearShutdown(epoch: number, notice: ShutdownNotice): void {
    // Compare with the plan's epoch, so that a fenced copy still takes the notice, which may yet stop a lossy
    // promotion.
    if (this.state.live === null && epoch === this.state.plan.epoch) this.shutdown.hear(epoch, notice);
  }

  convert({ epoch, members: planned }: api.CopySetPlan): Promise<boolean> {
    const { members, parts } = this;
    const wanted = planned.map((one) => members.fromPlan(one));
    const isIn = (list: readonly LocalSetMember[], { name, plain }: LocalSetMember): boolean =>
      list.some((one) => one.name === name && one.plain === plain);
    return this.change(epoch, async () => {
      if (this.state.liveEpoch === 0 && parts.snapshots.list().length === 0)
        await createPrimary(parts, epoch);
      this.checkPrimary();
      for (const member of members.all.filter((one) => !isIn(wanted, one))) {
        if (this.destroyed.has(member)) members.remove(member);
        else if (!(await members.leave(member))) return false;
      }
      for (const [i, member] of wanted.entries())
        if (!isIn(members.all, member) && !(await members.join(member, planned[i]!.used))) return false;
      if (wanted.length === 0) return this.delete();
      await members.sweep();
      return true;
    });
  }

  /** Moves a volume out of this copy set, so that it can join another. Resolves with false while it is in use. */
  release(member: LocalSetMember): Promise<boolean> {
    return this.change(this.state.epoch, async () => {
      this.checkPrimary();
      return !this.members.all.includes(member) || this.members.leave(member);
    });
  }

  /** Removes a destroyed volume from the set. Returns false while the plan still has it, or this agent is not the primary. */
  remove(member: LocalSetMember): Promise<boolean> {
    const { members } = this;
    return this.change(this.state.epoch, () => {
      if (!members.all.includes(member)) return true;
      this.destroyed.add(member);
      const { isPlanned, plan } = this.state;
      if (!this.isPrimary || (isPlanned && plan.members.some(({ name }) => name === member.name)))
        return false;
      members.remove(member);
      return true;
    });
  }

  /** Gives the files of one of the set's volumes to another volume, which takes its place in the set. */
  reassign(member: LocalSetMember, to: LocalSetMember): void {
    this.checkPrimary();
    this.parts.state.save({ members: this.members.all.map((one) => (one === member ? to : one)) });
  }

  async flush(agentIds: readonly string[]): Promise<boolean> {
    await this.parts.serial.run(() => this.maintain());
    this.checkPrimary();
    if (this.isWritten) return false;
    this.members.checkCanBeCopied();
    return this.sender?.flush(agentIds) ?? false;
  }

  fence(epoch: number): Promise<boolean> {
    return this.parts.serial.run(async () => {
      this.checkEpoch(epoch);
      if (this.state.live !== null && this.state.liveEpoch < epoch)
        throw new Error('the agent is the primary, and has no copy');
      this.parts.state.save({ epoch });
      if (this.state.plan.epoch < epoch) this.receiver.abort();
      if (this.parts.disk.exists) await this.open();
      return true;
    });
  }

  promote(call: api.CopyCall): Promise<boolean> {
    const { epoch, members: planned } = call.set!;
    const members = planned.map((one) => this.members.fromPlan(one));
    return this.change(epoch, async () => {
      if (this.state.live === null) {
        await promote(this.parts, call, members, this.receiver.last);
        this.receiver.load();
        this.parts.store.recoverIn(this.members.live);
      }
      this.checkPrimary();
      if (members.some(({ plain }) => !this.members.all.some((one) => one.plain === plain)))
        throw new Error('the agent is the primary already, with other volumes');
      return true;
    });
  }

  /**
   * Deletes the copy set from this agent. If the plan names this agent as the primary, the last snapshot is first
   * unpacked into ordinary volume directories.
   */
  drop({ epoch, primary, members }: api.CopySetPlan): Promise<boolean> {
    return this.parts.serial.run(async () => {
      this.checkEpoch(epoch);
      if (this.isPrimary && epoch === this.state.epoch)
        throw new Error('the agent is the primary, and has no copy');
      this.parts.state.assume({ epoch, isPlanned: false });
      if (this.state.live !== null) await this.maintain();
      if (this.state.live !== null) return false;
      if (primary?.agent_id === this.parts.agentId() && members.length > 0 && this.parts.disk.exists) {
        // Restart the expiry timer, since a copy that waits for disk space to unpack must not expire.
        this.plannedAtMs = this.parts.clock.monotonicMs();
        await this.open();
        await unpackLastSnapshot(this.parts, this.members, members, this.receiver.last);
      }
      return this.delete();
    });
  }

  checkEpoch(epoch: number): void {
    if (epoch < this.state.epoch)
      throw new Error(
        `the volumes have failed over: the agent knows epoch ${this.state.epoch}, and refuses epoch ${epoch}`,
      );
  }

  checkPrimary(): void {
    if (!this.isPrimary)
      throw new Error('the agent has only a copy of the volumes, and is not their primary');
  }

  /** Resolves when the steps under way are over. */
  settled(): Promise<void> {
    return this.parts.serial.run(() => {});
  }

  async close(): Promise<void> {
    this.closed.abort(new Error('the agent has closed the copy set'));
    this.receiver.abort();
    this.shutdown.close();
    await this.sender?.stop();
    await this.settled();
  }

  /** Unmounts the set's file system. Call it after `close`. */
  unmount(): Promise<void> {
    return this.parts.disk.unmount();
  }

  private lastGrant(snapshot: api.CopySnapshot | undefined): api.CopyGrant {
    const age = snapshot && { ageMs: snapshot.age_ms, isEstimate: snapshot.age_is_estimate };
    const { silenceMs, lagMs } = this.grants.report(age, this.parts.clock.monotonicMs());
    return { silence_ms: Math.floor(silenceMs), ...(lagMs !== undefined && { lag_ms: Math.ceil(lagMs) }) };
  }

  private change(epoch: number, step: () => boolean | Promise<boolean>): Promise<boolean> {
    return this.parts.serial.run(async () => {
      this.checkEpoch(epoch);
      await this.open();
      this.hasGarbage = true;
      return step();
    });
  }

  private async open(): Promise<void> {
    const { disk, state, store, snapshots } = this.parts;
    this.closed.signal.throwIfAborted();
    if (this.isOpen) return;
    state.save();
    if (!disk.exists && this.state.live === null) await disk.create(this.spaceNeed());
    await disk.open();
    // The previous process may have died before it synced its last snapshot.
    await syncFileSystem(disk.mount);
    await snapshots.keepOnly(snapshots.list());
    for (const workspace of directoriesIn(path.join(disk.mount, WORK))) await removeWithSubvolumes(workspace);
    this.receiver.load();
    this.wasOpened = true;
    if (this.state.live !== null) store.recoverIn(this.members.live);
  }

  private async maintain(): Promise<void> {
    const { parts, members } = this;
    if (this.closed.signal.aborted) return;
    if (this.isUnwanted() && (await this.delete())) return;
    await this.open();
    await this.alignSender();
    parts.state.save();
    if (this.state.live !== null && !this.isPrimary && stopTasks(parts, members)) {
      await this.alignSender();
      await demote(parts, members, this.receiver);
      this.hasGarbage = true;
    }
    if (this.hasGarbage) this.hasGarbage = !(await members.sweep());
  }

  private isUnwanted(): boolean {
    const { isPlanned, live, members } = this.state;
    if (isPlanned || members.length > 0) return false;
    return live !== null || this.parts.clock.monotonicMs() - this.plannedAtMs >= UNPLANNED_COPY_MS;
  }

  private async alignSender(): Promise<void> {
    const sends = (): boolean => this.isPrimary && this.members.all.length > 0 && !this.closed.signal.aborted;
    if (!sends() || this.sender?.epoch !== this.state.epoch) {
      await this.sender?.stop();
      this.sender = undefined;
    }
    if (!sends()) return;
    const { isPlanned, plan } = this.state;
    const isNew = this.sender === undefined;
    this.sender ??= new CopySender(this.parts, this.members.live);
    this.sender.setCopies(isPlanned && plan.primary?.agent_id === this.parts.agentId() ? plan.copies : []);
    if (isNew) this.startRound();
  }

  private startRound(): void {
    this.roundAtMs = this.parts.clock.monotonicMs();
    this.sender?.round();
  }

  private async keepSpace(): Promise<void> {
    await this.parts.disk.makeSpace(this.spaceNeed()).catch(async (error: unknown) => {
      await this.sender?.giveUpSnapshots();
      throw error;
    });
  }

  private async fillTrash(): Promise<void> {
    for (const entry of this.state.outgoing) {
      await this.members.moveToTrash(entry);
      await this.parts.serial.run(() => (this.hasGarbage = true));
    }
  }

  private async delete(): Promise<boolean> {
    const { disk, users, directory, logger, state } = this.parts;
    if (this.isDeleted) return true;
    this.receiver.abort();
    if (this.state.outgoing.length > 0 || this.receiver.isBusy || users.isUsedWithin(disk.mount))
      return false;
    await this.alignSender();
    if (this.state.live !== null) state.save({ live: null, liveEpoch: 0 });
    await disk.destroy();
    state.retire();
    await removeTree(directory);
    this.closed.abort(new Error('the agent has deleted the copy set'));
    this.isDeleted = true;
    logger.info({ set: this.state.plan.id }, 'deleted a copy set');
    return true;
  }

  /**
   * Returns how much disk space the set needs. On a copy, the cap `mostBytes` leaves space for its last snapshot, those
   * that other copies have, and a whole new one.
   */
  private spaceNeed(): SpaceNeed {
    const { plan, live, outgoing } = this.state;
    const reservedBytes = plan.members.reduce((sum, member) => sum + member.size_mb, 0) * MEGABYTE;
    const isUnlimited = plan.members.some(({ unlimited }) => unlimited);
    const headroomBytes = copyHeadroomBytes(isUnlimited);
    const isCapped = this.parts.enforcesSize && !isUnlimited && live === null && outgoing.length === 0;
    return {
      reservedBytes,
      headroomBytes,
      mostBytes: isCapped ? 5 * reservedBytes + 2 * headroomBytes : Infinity,
    };
  }
}

function termsOf(lease: SetState['lease']): LeaseTerms {
  return lease === undefined
    ? NO_TERMS
    : { version: lease.version, grantors: lease.grantors.map((peer) => peer.agent_id) };
}
