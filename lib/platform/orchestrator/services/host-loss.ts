// Decides when a replica on a lost host may be replaced by another.
import type { EngineAgent, World } from '../engine/world.js';
import type { ServiceMember } from './pass.js';
import type { Rollout } from './rollout.js';
import { unreachablePolicy } from '../../../workloads/spec/index.js';

/** The wait before replacing an instance whose host is gone. It allows for other hosts that failed with it to be found gone too. */
const VERDICTS_APART_MS = 2_000;
/** Hosts that fall silent within this time of each other count as one event. */
const TOGETHER_MS = 60_000;
const MASS_LOSS = { leastHosts: 2, aboveShare: 1 / 3 } as const;

/** Marks and returns the unreachable instances that others may replace, and forgets them after `forgetAfter`. */
export function giveUpLost(rollout: Rollout, active: readonly ServiceMember[]): Set<ServiceMember> {
  const { pass, spec, count } = rollout;
  const { forgetAfter } = unreachablePolicy(spec);
  const givenUp = active.filter((one) => isReplaceable(rollout, one));
  const isWhole = active.filter((one) => rollout.isServing(one)).length >= count;
  for (const member of givenUp) {
    const { replacedMs } = member.instance;
    if (replacedMs === undefined) pass.update(member, { replacedMs: pass.nowMs });
    // Keep the record of an instance that still serves and is needed, since it would get no traffic without it.
    if (forgetAfter === 'never' || (pass.servesUnheard(member) && !isWhole)) continue;
    if (pass.hasAged(replacedMs ?? pass.nowMs, forgetAfter * 1000) && !pass.isFull) pass.forget(member);
  }
  return new Set(givenUp);
}

function isReplaceable({ pass, spec }: Rollout, { phase, instance }: ServiceMember): boolean {
  const { replaceAfter, replaceWhenGone = false } = unreachablePolicy(spec);
  const { lostMs, goneMs, replacedMs, shares, agentId } = instance;
  // Never replace an instance with a shared volume, since its replacement would need the same agent.
  if (phase !== 'unreachable' || replaceAfter === 'never' || shares !== undefined) return false;
  if (replacedMs !== undefined) return true;
  if (lostMs !== undefined && pass.hasLasted(lostMs, replaceAfter * 1000)) return true;
  if (replaceWhenGone === false || goneMs === undefined) return false;
  return pass.hasLasted(goneMs, VERDICTS_APART_MS) && !isMassLoss(pass.world, agentId);
}

/**
 * Whether many hosts fell silent with this agent. A network fault is then the likely cause,
 * and replacements could overrun the rest.
 */
function isMassLoss(world: World, agentId: string): boolean {
  const sinceMs = world.agent(agentId)?.silence?.sinceMs ?? 0;
  const hosts = (test: (agent: EngineAgent) => boolean): number =>
    new Set(
      world
        .agents()
        .filter(test)
        .map(({ hostname }) => hostname),
    ).size;
  const silent = hosts(({ silence }) => Math.abs((silence?.sinceMs ?? Infinity) - sinceMs) < TOGETHER_MS);
  if (silent < MASS_LOSS.leastHosts) return false;
  const heard = hosts(({ silence, status }) => silence === undefined && status !== 'unreachable');
  return silent / (silent + heard) > MASS_LOSS.aboveShare;
}
