// Describes a rebuild for `tepui status` and `tepui doctor`.
import type { ApiParts } from '../../orchestrator/api/index.js';
import { takesTasks, type World } from '../../orchestrator/engine/index.js';
import { ServiceRecords } from '../../orchestrator/services/index.js';
import { isUnderWay, lastMoveOf } from '../../orchestrator/volumes/index.js';
import { manualOption, option, optionGiven, type Remedy } from '../../orchestrator/index.js';
import { JOIN_TIMEOUT_MS } from './agents.js';
import { isRestorable, readRebuild, type LostHolder, type RebuildState } from './records.js';
import { fitsNoAgent } from './volumes.js';

/** Describes what the rebuild waits for. The text names no service or volume, since every caller may read it. */
export function describeProgress(state: RebuildState, world: World): string {
  const { oldAgents, successors, lost, held } = state;
  if (successors === undefined) {
    const joined = `${world.agents().filter(takesTasks).length} of ${oldAgents.length} agents have joined`;
    return `${joined}; with fewer, the rebuild goes on ${JOIN_TIMEOUT_MS / 60_000} minutes after the last join`;
  }
  if (lost.length > 0)
    return `volumes that are not restored yet: ${lost.flatMap(({ volumes }) => volumes).length}`;
  if (state.isRehearsal) return 'all volumes are restored';
  return `services and jobs that wait for the registry or a dependency: ${held.length}`;
}

/** Returns the warning that a rebuild is under way. Only the leader returns it, so that `tepui status` shows it once. */
export function rebuildWarnings({ replica, view }: ApiParts): string[] {
  const state = replica.leadership().kind === 'leading' ? readRebuild(replica.stateMachine) : null;
  if (state === null) return [];
  const progress = describeProgress(state, view.world());
  return [
    state.isRehearsal
      ? `this cluster is a rehearsal: services, jobs, backups and notifications stay stopped until \`tepui backups resume\` (${progress})`
      : `this cluster is being rebuilt from a backup (${progress}); see \`tepui doctor\``,
  ];
}

/** Returns why a rebuild cannot restore these volumes by itself, with the remedy, or null if nothing is wrong. */
export function restoreObstacle(lost: LostHolder, world: World): { cause: string; remedy: Remedy } | null {
  const move = lastMoveOf(world, lost.holder);
  const manager = new ServiceRecords(world, lost.holder.name).desired()?.manager ?? '';
  const installation = /^package:([\w-]+)$/.exec(manager)?.[1];
  const how =
    installation === undefined
      ? ''
      : `: \`tepui upgrade ${installation} --set constraints=\` lets its instances share a host`;
  const volume = lost.name;
  const replace = { kind: 'replace-volume', volume } as const;
  const empty = optionGiven({ kind: 'data-given-up', volume }, replace);
  if (fitsNoAgent(lost, world))
    return {
      cause: 'no agent can take it',
      remedy: [
        option({ kind: 'add-agent' }),
        manualOption(`Change the constraints${how}. \`tepui explain ${lost.holder.name}\` gives the reason.`),
      ],
    };
  if (move?.state === 'failed')
    return {
      cause: `its restore has ended: ${move.message}`,
      remedy: [option({ kind: 'restore-backup', volume, allowEmpty: false }), empty],
    };
  if (isRestorable(lost) || (move !== undefined && isUnderWay(move))) return null;
  return lost.volumes.some(({ source }) => source === 'dump-only')
    ? {
        cause: 'only dumps of it were saved',
        remedy: [option(replace, { kind: 'manual', advice: 'load the output of `tepui backups dump`.' })],
      }
    : { cause: 'it has no backup', remedy: [empty] };
}
