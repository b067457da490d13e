// Promotes a copy to the primary, and demotes the primary to a copy.
import fs from 'node:fs';
import path from 'node:path';
import { syncFileSystem } from '../../../base/tools/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { openToAll } from '../../common/confined/index.js';
import type { Limitation } from '../../tasks/supervisor/port.js';
import { COPIED, hasEntries } from '../volumes/first-content.js';
import { behindGate, isGate } from '../volumes/gates.js';
import { undoSwap } from '../volumes/store.js';
import type { Members } from './members.js';
import { btrfs, hasChanged, hasNestedSubvolume } from './store/btrfs.js';
import { memberDirectory, memberFileName, uniqueName } from './store/layout.js';
import { comparePositions, parsePosition } from './store/snapshots.js';
import type { LocalSetMember, OutgoingFiles } from './store/state.js';
import type { SnapshotOffer } from './stream/protocol.js';
import type { CopyReceiver } from './stream/receiver.js';
import { readAcknowledged } from './stream/sender.js';
import type { SetParts } from './types.js';

const SUPERSEDED: Limitation = {
  reason: 'CONTAINER_PREEMPTED',
  message: 'its volumes have failed over to another agent',
};

export async function createPrimary({ disk, state }: SetParts, epoch: number): Promise<void> {
  const live = uniqueName('live');
  await btrfs('subvolume', 'create', path.join(disk.mount, live));
  openToAll(path.join(disk.mount, live));
  await syncFileSystem(disk.mount);
  state.save({ live, liveEpoch: epoch });
}

export async function promote(
  parts: SetParts,
  call: api.CopyCall,
  members: readonly LocalSetMember[],
  last: SnapshotOffer | undefined,
): Promise<void> {
  const { disk, state, snapshots, store, users, logger } = parts;
  const { id, epoch } = call.set!;
  if (last === undefined) throw new Error('the agent has no complete copy');
  if (call.snapshot !== undefined && comparePositions(parsePosition(last.snapshot), call.snapshot) < 0)
    throw new Error("the agent's copy is older than the one that was chosen");
  const live = uniqueName('live');
  await btrfs('subvolume', 'snapshot', snapshots.subvolumeOf(last.snapshot), path.join(disk.mount, live));
  checkLayout(path.join(disk.mount, live));
  for (const { name, plain, volume } of members) {
    const directory = memberDirectory(path.join(disk.mount, live), name, plain);
    undoSwap(directory);
    if (
      !last.members.includes(name) ||
      fs.lstatSync(directory, { throwIfNoEntry: false })?.isDirectory() !== true
    )
      throw new Error(`the agent's copy does not have ${name} yet`);
    if (users.isUsed(plain) || store.pathOf(volume) !== plain || (fs.existsSync(plain) && hasEntries(plain)))
      throw new Error(`the copy cannot become volume ${volume.id}, which has files or users already`);
  }
  const left = last.members
    .filter((name) => !members.some((one) => one.name === name))
    .map((name) => leftFiles(parts, live, name));
  state.save({
    live,
    liveEpoch: epoch,
    members,
    notice: undefined,
    outgoing: [...state.value.outgoing, ...left],
  });
  logger.info({ set: id, epoch, snapshot: last.snapshot }, 'promoted a copy');
}

/**
 * Returns the trash entry for a volume that a promoted snapshot has but the plan no longer does. Its files are kept
 * because the original may be lost.
 */
function leftFiles({ disk, store }: SetParts, live: string, name: string): OutgoingFiles {
  const top = path.join(live, memberFileName(name));
  const files = fs.existsSync(path.join(disk.mount, top)) ? top : behindGate(top);
  const plain = store.plainPathOf({ id: name.replaceAll(/\W/g, '-'), instance: 0, root: '' });
  return { files, plain, cause: 'removal', resource: undefined };
}

/** Copies each volume's files from the last snapshot into its ordinary directory, if that is empty. Throws on a full disk. */
export async function unpackLastSnapshot(
  { snapshots }: SetParts,
  members: Members,
  volumes: readonly api.CopyMember[],
  last: SnapshotOffer | undefined,
): Promise<void> {
  if (last === undefined) return;
  const snapshot = snapshots.subvolumeOf(last.snapshot);
  checkLayout(snapshot);
  for (const member of volumes.map((one) => members.fromPlan(one))) {
    const files = memberDirectory(snapshot, member.name, member.plain);
    if (fs.lstatSync(files, { throwIfNoEntry: false })?.isDirectory() === true)
      await members.fillIfEmpty(member, files);
  }
}

/** Kills the tasks that use the set's volumes. Returns whether they are all gone. */
export function stopTasks({ users, kill, mayBeUsed }: SetParts, members: Members): boolean {
  const containers = users.containersWithin(members.live);
  for (const container of containers) if (container.pid !== null) kill(container, SUPERSEDED);
  return containers.length === 0 && !members.all.some(({ volume }) => mayBeUsed(volume));
}

/** Turns the primary into a copy. Files that the new primary may lack go to the trash. Stop its tasks and sender first. */
export async function demote(parts: SetParts, members: Members, receiver: CopyReceiver): Promise<void> {
  const { state, logger } = parts;
  const { plan } = state.value;
  const handedOver = (await isHandedOver(parts, members.live)) ? plan.members.map(({ name }) => name) : [];
  // Ignore a failure: a full disk must not keep the primary from stepping down.
  await receiver
    .keepOwn(members.live)
    .catch((error: unknown) =>
      logger.warn({ set: plan.id, error: String(error) }, 'cannot keep the last files as a copy'),
    );
  const kept = members.all
    .filter(({ name }) => !handedOver.includes(name))
    .map((member) => members.outgoing(member, members.directoryOf(member), 'failover'));
  state.save({
    live: null,
    lease: undefined,
    shutdown: undefined,
    members: [],
    outgoing: [...state.value.outgoing, ...kept],
  });
  receiver.load();
  logger.info({ set: plan.id, keptVolumes: kept.length }, 'another agent has become the primary');
}

/** Returns whether the new primary has acknowledged a snapshot with every write that was made here. */
async function isHandedOver({ state, directory, snapshots }: SetParts, live: string): Promise<boolean> {
  const { plan, liveEpoch } = state.value;
  const name = readAcknowledged(directory).get(plan.primary?.agent_id ?? '');
  if (name === undefined || plan.epoch !== liveEpoch + 1 || parsePosition(name).epoch !== liveEpoch)
    return false;
  if (hasNestedSubvolume(live)) return false;
  return snapshots.list().includes(name) && !(await hasChanged(live, snapshots.subvolumeOf(name)));
}

/**
 * Throws if a received snapshot has a symlink or unsafe permissions at its top. The agent trusts those paths, but
 * another host made them.
 */
function checkLayout(directory: string): void {
  const { uid, mode } = fs.lstatSync(directory);
  const entries = fs.readdirSync(directory, { withFileTypes: true });
  if (uid !== 0 || (mode & 0o002) !== 0 || entries.some((entry) => !entry.isDirectory() && !entry.isFile()))
    throw new Error(`the copy has a link or a foreign owner in ${directory}. Choose another copy`);
  for (const { name } of entries)
    if (isGate(name) || name.endsWith(COPIED)) checkLayout(path.join(directory, name));
}
