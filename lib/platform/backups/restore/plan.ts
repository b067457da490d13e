// Plans a restore: which volumes get files, from which backups, and on which agents. It checks no rights.
import { TepuiError } from '../../../base/primitives/index.js';
import type { StoredBackup } from '../../../workloads/restic/index.js';
import { isHeard, isLost, takesTasks, type World } from '../../orchestrator/engine/index.js';
import { agentName, whyUnusable } from '../../orchestrator/services/index.js';
import {
  NO_AGENT,
  companionHolders,
  copySetOf,
  instanceVolumeName,
  isIntactOn,
  liveCopies,
  nameSome,
  slotOf,
  volumesUnder,
  type HolderRef,
  type RestoreUnit,
} from '../../orchestrator/volumes/index.js';
import { chooseBackups } from './choose.js';
import { throwInvalidArgument, type BackupSelection } from './named.js';
import { checkHolder, namedTargets, targetsOf, type VolumeRestoreTarget } from './targets.js';

/** The size of a restored volume whose backup does not record one. */
const DEFAULT_SIZE_MB = 100;

export interface RestoreWish {
  readonly name: string;
  readonly newName: string | undefined;
  readonly to: string | undefined;
  readonly allowEmpty: boolean;
  /** Whether the volume had no files at its last backup. */
  readonly isEmpty: (role: string, name: string) => boolean;
}

/** Plans the restore of one role's volumes. */
export class RestorePlanner {
  readonly warnings: string[] = [];
  private readonly world: World;
  private readonly selection: BackupSelection;
  private readonly wish: RestoreWish;

  constructor(world: World, selection: BackupSelection, wish: RestoreWish) {
    this.world = world;
    this.selection = { ...selection, backups: selection.backups.filter(({ kind }) => kind !== 'dump') };
    this.wish = wish;
  }

  plan(): RestoreUnit[] {
    const { targets, removed } = namedTargets(this.world, this.selection, this.wish);
    if (removed.length > 0)
      this.warnings.push(
        `volumes that were removed are restored only by their own names: ${nameSome(removed)}`,
      );
    if (this.isRecovery() && this.wish.newName !== undefined) for (const one of targets) this.checkIsNew(one);
    const units = this.partition(targets).flatMap((named) => this.planUnit(named) ?? []);
    const placed = new Set(
      units.flatMap(({ to, holders }) => (to === undefined ? [] : holders.map(({ holder }) => holder.name))),
    );
    return units.map((unit) => {
      const isLate = unit.to === undefined && unit.holders.every(({ holder }) => placed.has(holder.name));
      return isLate ? { ...unit, isLate } : unit;
    });
  }

  private isRecovery(): boolean {
    return this.selection.backups.some(({ replay }) => replay !== undefined);
  }

  /**
   * Throws if the new name for a recovered database is in use. Only the first instance is recovered under a new name, and
   * it must not join another database's members.
   */
  private checkIsNew({ holder: { name } }: VolumeRestoreTarget): void {
    if (volumesUnder(this.world, name).some((one) => one.isDeclared || one.holder.ordinal > 0))
      throwInvalidArgument(`${name} exists; remove it with its volumes, or choose another name with --as`);
  }

  /** Groups the targets that are mounted together, or were when they were last saved. */
  private partition(targets: readonly VolumeRestoreTarget[]): VolumeRestoreTarget[][] {
    let sets: { readonly keys: string[]; readonly targets: VolumeRestoreTarget[] }[] = [];
    for (const target of targets) {
      const run = target.volume?.isDeclared ? undefined : this.backupsOf([target])[0]?.run;
      const keys = [
        ...this.companions([target]).map((one) => instanceVolumeName(one)),
        ...(run === undefined ? [] : [run]),
      ];
      const joined = [
        ...sets.filter((one) => one.keys.some((key) => keys.includes(key))),
        { keys, targets: [target] },
      ];
      sets = [
        ...sets.filter((one) => !joined.includes(one)),
        {
          keys: [...new Set(joined.flatMap((one) => one.keys))],
          targets: joined.flatMap((one) => one.targets),
        },
      ];
    }
    return sets.map((one) => one.targets);
  }

  private planUnit(named: readonly VolumeRestoreTarget[]): RestoreUnit | null {
    const { world, wish } = this;
    const { role } = this.selection;
    if (this.backupsOf(named).length === 0) {
      this.warnings.push(
        `not restored, ${this.selection.isOneRun ? 'since they were not saved with that backup (`tepui backups restore --at` restores all)' : 'for lack of a backup of the files'}: ${nameSome(named.map(({ name }) => name))}`,
      );
      return null;
    }
    const to = this.chooseAgent(named);
    const others = this.companions(named)
      .flatMap((holder) => targetsOf(world, holder))
      .filter(({ name }) => !named.some((one) => one.name === name));
    const carried = others.filter(({ holder }) => !isIntactOn(world, holder, to));
    const { backups, warnings } = chooseBackups(this.backupsOf([...named, ...carried]), (name) =>
      wish.isEmpty(role, name),
    );
    const all = [...named, ...others].map((one) => ({
      ...one,
      backup:
        named.includes(one) || carried.includes(one)
          ? backups.find(({ name }) => name === one.source)
          : undefined,
      inPlace: isIntactOn(world, one.holder, to),
    }));
    const unchanged = all.filter(({ backup, inPlace }) => backup === undefined && inPlace);
    this.warnings.push(...warnings);
    if (carried.length > 0)
      this.warnings.push(
        `these volumes must be on the same agent, so they are restored too: ${nameSome(carried.map(({ name }) => name))}`,
      );
    if (unchanged.length > 0)
      this.warnings.push(
        `these volumes are mounted with the restored ones, and keep their present files: ${nameSome(unchanged.map(({ name }) => name))}`,
      );
    for (const one of all) if (one.backup === undefined && !one.inPlace) this.checkMayBeEmpty(one);
    const holders = distinct(all.filter((one) => !unchanged.includes(one)).map(({ holder }) => holder)).map(
      (holder) => {
        const own = all.filter((one) => instanceVolumeName(one.holder) === instanceVolumeName(holder));
        for (const one of own) checkHolder(world, one, role);
        const volumes = own.map(({ path, volume, backup }) => ({
          path,
          backup,
          sizeMb: volume?.sizeMb || (backup?.sizeMb ?? DEFAULT_SIZE_MB),
        }));
        return { holder, isShared: own[0]!.isShared, volumes };
      },
    );
    if (to !== undefined)
      this.checkAgent(
        to,
        all.every(({ inPlace }) => inPlace),
      );
    return { role, to, holders };
  }

  /**
   * Returns the agent to restore on: the one that the user named, or the volumes' present one. Undefined leaves the
   * choice to the placer.
   */
  private chooseAgent(named: readonly VolumeRestoreTarget[]): string | undefined {
    const { world } = this;
    const agentIds = [
      ...new Set(this.companions(named).flatMap((holder) => slotOf(world, holder)?.agentId ?? [])),
    ].filter((id) => id !== NO_AGENT);
    for (const id of agentIds.filter((one) => world.agent(one) !== null && isLost(world.agent(one))))
      this.warnings.push(
        `agent ${agentName(world, id)} is unreachable. Its tasks may still run; when it returns, they are stopped, and it keeps their newer files until you remove them`,
      );
    for (const { name, holder } of named) {
      const set = copySetOf(world, slotOf(world, holder));
      const copies = set === null || isHeard(world.agent(set.primary)) ? [] : liveCopies(set);
      if (copies.length > 0)
        this.warnings.push(
          `the copy of ${name} on ${nameSome(copies.map(({ agentId }) => agentName(world, agentId)))} may be newer than the backup, and cannot take over after the restore; see \`tepui volumes show ${name}\``,
        );
    }
    return this.wish.to ?? agentIds.find((id) => !isLost(world.agent(id)));
  }

  private checkAgent(id: string, inPlace: boolean): void {
    const agent = this.world.agent(id);
    if (agent === null)
      throw new TepuiError('UNKNOWN_AGENT', `no agent has the id ${JSON.stringify(id.slice(0, 200))}`);
    const name = agentName(this.world, id);
    if (!(inPlace ? isHeard(agent) : takesTasks(agent)))
      throwInvalidArgument(
        `cannot restore on agent ${name}, ${whyUnusable(agent)}; wait for it, or name another agent with \`tepui backups restore --to\``,
      );
  }

  private checkMayBeEmpty({ name, source, volume }: VolumeRestoreTarget): void {
    const { allowEmpty, isEmpty } = this.wish;
    if (!allowEmpty && volume?.wasUsed === true && !isEmpty(this.selection.role, source))
      throwInvalidArgument(
        `${name} must be restored with the others, and has no such backup of its files; \`tepui backups restore --allow-empty\` lets it start empty`,
      );
    this.warnings.push(`${name} has no backup of its files, and starts empty`);
  }

  private companions(targets: readonly VolumeRestoreTarget[]): HolderRef[] {
    const holders = distinct(targets.map(({ holder }) => holder));
    return distinct(holders.flatMap((holder) => companionHolders(this.world, holder, this.selection.role)));
  }

  private backupsOf(targets: readonly VolumeRestoreTarget[]): StoredBackup[] {
    const sources = new Set(targets.map(({ source }) => source));
    return this.selection.backups.filter(({ name }) => sources.has(name));
  }
}

function distinct(holders: readonly HolderRef[]): HolderRef[] {
  return [...new Map(holders.map((one) => [instanceVolumeName(one), one])).values()];
}
