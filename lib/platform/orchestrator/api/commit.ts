// The common path by which the API's handlers check and commit their writes to the orchestrator's records.
import { randomUUID } from 'node:crypto';
import { accountOf } from '../../../protocol/auth/index.js';
import { TepuiError, remembered } from '../../../base/primitives/index.js';
import { apiGenerationOf, quotaOf } from '../../../cluster/master/index.js';
import { hasSecret } from '../../../cluster/master/secrets/index.js';
import type { Caller } from '../../../protocol/net/index.js';
import { essentialWrite, updateRecords, type Replica } from '../../../consensus/replica/index.js';
import type { RecordsWrite, RecordWrite } from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { grantClaims, readClaimChanges } from '../claims/grant.js';
import { leftCertificateDeletions } from '../claims/left-certificates.js';
import { checkZoneClaims } from '../claims/zone-claims.js';
import type { Write } from '../engine/core.js';
import { NAMESPACE, encodeRecord } from '../engine/records.js';
import { agentFacts } from '../host/facts.js';
import { withPackageTargets } from '../rights/packages.js';
import { assertInvariants, concernsVolumes } from '../volumes/core/invariants.js';
import { checkDiskOfWrites } from '../quota/disk-quota.js';
import { checkTrash, trashLimitsOfWrites } from '../quota/trash-quota.js';
import type { ApplyContext } from './apply.js';
import { encodeWithinLimits } from './commit-size.js';
import { addsWork } from './new-work.js';
import type { ApiParts } from './parts.js';
import { withTargets } from './references.js';
import { checkNewPasswordLists } from './secret-users.js';
import { withServicePorts } from './service-ports.js';
import { withVirtualNumbers } from './virtual-numbers.js';

/**
 * The most attempts at a commit. Calls that add a dependency on one service conflict with
 * each other, and only one wins each round.
 */
const ATTEMPTS = 200;
/** The most calls in the queue of `lineOf`. It is above the default of `limits.openCalls`, so one principal cannot fill it. */
const LINE_LIMIT = 2_500;

interface CommitOptions {
  /** Whether to make every check, but commit nothing. */
  readonly dryRun?: boolean;
  /** Whether to skip the checks of disk quota, because the writes only record volumes that were checked and reserved earlier. */
  readonly isDiskReserved?: boolean;
  readonly requestId?: string | undefined;
  /** A callback that gets the warnings about conflicting routes, ports and names before each commit. It may throw to refuse. */
  readonly review?: (warnings: readonly api.SpecWarning[]) => void;
}

/**
 * This master's queue of calls that rewrite a guard record, as when they claim a port or a name. They run one at a time, since they
 * would all conflict. The first entry has the turn, and calling an entry's function gives it the turn.
 */
const lineOf = remembered<ApiParts, (() => void)[]>(() => []);

/** Checks and commits the writes that `writesOf` returns for the current state. It calls `writesOf` again after a conflict. */
export async function commitWrites(
  parts: ApiParts,
  caller: Caller,
  writesOf: (situation: ApplyContext) => readonly Write[],
  { dryRun = false, isDiskReserved = false, requestId, review }: CommitOptions = {},
): Promise<number> {
  const { replica, view, relay } = parts;
  const line = lineOf(parts);
  let hasTurn = false;
  let isTrashChecked = isDiskReserved;
  const change = async (): Promise<RecordWrite[] | RecordsWrite> => {
    checkPresent(caller);
    const situation = situationOf(parts, caller);
    const { world, nowMs } = situation;
    const { writes, guards } = withNumbers(replica, situation, writesOf(situation));
    assertInvariants(world, writes);
    const term = writes.some(concernsVolumes) ? replica.stateMachine.appliedTerm : 0;
    if (!isDiskReserved) guards.push(...checkDiskOfWrites(replica.stateMachine, world, writes));
    const trashLimits = isTrashChecked
      ? []
      : trashLimitsOfWrites(replica.stateMachine, world, caller.access, writes);
    isTrashChecked = true;
    if (relay !== undefined && trashLimits.length > 0)
      return checkTrash({ ...parts, relay }, trashLimits).then(change);
    const versions = writes.map(({ key }) => world.record(key)?.version ?? 0);
    const isNewWork = writes.some((write) => addsWork(world, write));
    const [claims] = await Promise.all([
      readClaimChanges(world, writes),
      checkNewPasswordLists(parts, world, writes),
    ]);
    if (!dryRun && !hasTurn && (guards.length > 0 || claims.some(({ adds }) => adds))) {
      if (line.length >= LINE_LIMIT)
        throw new TepuiError(
          'OVERLOADED',
          `${LINE_LIMIT} changes of services wait at this master; try again`,
        );
      hasTurn = true;
      const turn = new Promise<void>((resolve) => line.push(resolve));
      if (line.length > 1) return turn.then(change);
    }
    const { claimants, guard, warnings } = await grantClaims(replica, view.claims, situation.access, claims);
    await checkZoneClaims(replica.stateMachine, view.claims, claims);
    review?.(warnings);
    const changeId = randomUUID();
    const stamped = (key: string, value: object): object =>
      !key.includes('#') && 'updatedMs' in value && value.updatedMs === nowMs
        ? { ...value, changeId, requestId }
        : value;
    const own = await encodeWithinLimits(
      replica.stateMachine,
      [...writes.entries()],
      ([i, { key, value }]) => ({
        namespace: NAMESPACE,
        key,
        expectedVersion: versions[i]!,
        value: value && encodeRecord(stamped(key, claimants.get(key) ?? value)),
      }),
    );
    if (dryRun) return [];
    const claimed = claims.flatMap(({ entries, adds }) => (adds ? entries : []));
    const deletions = await leftCertificateDeletions(replica.stateMachine, view.claims, situation, claimed);
    checkPresent(caller);
    const all = [...own, ...guards, ...guard, ...deletions];
    return isNewWork ? { kind: 'records-write', term, writes: all } : { ...essentialWrite(all), term };
  };
  try {
    return await updateRecords(replica, change, { attempts: ATTEMPTS, account: accountOf(caller.access) });
  } finally {
    if (hasTurn) {
      line.shift();
      line[0]?.();
    }
  }
}

/** Throws if the client has disconnected. It may have gone on at another master, and this call would undo its later changes. */
function checkPresent({ isGone }: Caller): void {
  if (isGone?.() === true) throw new TepuiError('DEADLINE', 'the client left before its change was made');
}

function situationOf({ replica, view, clock }: ApiParts, { access }: Caller): ApplyContext {
  const { stateMachine } = replica;
  const world = view.world();
  // Fall back to the state machine's agents, since the view knows none before the first service or job exists.
  const known = world.agents();
  const agents =
    known.length > 0
      ? known
      : stateMachine.agents.list().flatMap(({ agentId }) => agentFacts(stateMachine, agentId) ?? []);
  return {
    world,
    agents,
    access: withPackageTargets(world, access),
    nowMs: clock.wallMs(),
    mastersBelow: (level) => replica.mastersBelow(level),
    hasSecret: (name) => hasSecret(stateMachine, name),
    apiGeneration: (principal) => apiGenerationOf(stateMachine, principal),
    quotaLimit: (role, resource) => quotaOf(stateMachine, role)?.limits.get(resource),
  };
}

/** Adds virtual addresses and service ports to the writes. `guards` are writes that make concurrent assignments conflict. */
function withNumbers(
  replica: Replica,
  { world }: ApplyContext,
  writes: readonly Write[],
): { writes: readonly Write[]; guards: RecordWrite[] } {
  const numbered = withVirtualNumbers(replica.stateMachine, world, withTargets(world, writes));
  const ported = withServicePorts(replica.stateMachine, world, numbered.writes);
  return { writes: ported.writes, guards: [...numbered.cursor, ...ported.guard] };
}
