import type { MemberId } from '../../../base/primitives/index.js';
import type { MasterContext } from '../../../cluster/master/index.js';
import type { PeerQueries } from '../peers.js';
import type { PeerQuestion } from '../questions.js';
import type { MasterReport } from './report.js';

export interface ClockProbe {
  readonly roundTripMs: number;
  /** The probed master's clock minus the clock of the master that asked. */
  readonly offsetMs: number;
}

/** One master, as seen by the master that runs the doctor. */
export interface SurveyedMaster {
  readonly id: MemberId;
  readonly voter: boolean;
  readonly connected: boolean;
  readonly release: string | null;
  /** The round trip to the master and its clock offset, or null if it did not answer. */
  readonly probe: ClockProbe | null;
  readonly report: MasterReport | null;
}

const ANSWER_MS = 1500;
/** A slow probe of a master is repeated for up to this long, since one stall of an event loop says nothing about the network. */
const PROBING_MS = 1000;
const QUICK_MS = 20;
const MOST_PROBES = 10;

export function surveyMasters(
  context: MasterContext,
  peers: PeerQueries<PeerQuestion>,
): Promise<SurveyedMaster[]> {
  const { replica } = context;
  return Promise.all(
    replica.status().members.map(async ({ id, voter, hello, ...member }): Promise<SurveyedMaster> => {
      const connected = member.connected || id === replica.memberId;
      const probe = connected ? await bestProbe(context, peers, id) : null;
      const report =
        probe && (await peers.ask<MasterReport>(id, { kind: 'report' }, ANSWER_MS).catch(() => null));
      return { id, voter, connected, release: hello?.release ?? null, probe, report };
    }),
  );
}

async function bestProbe(
  { clock }: MasterContext,
  peers: PeerQueries<PeerQuestion>,
  id: MemberId,
): Promise<ClockProbe | null> {
  const endMs = clock.monotonicMs() + PROBING_MS;
  let best: ClockProbe | null = null;
  for (
    let n = 0;
    n < MOST_PROBES && clock.monotonicMs() < endMs && (best?.roundTripMs ?? Infinity) > QUICK_MS;
    n++
  ) {
    const sentMs = clock.monotonicMs();
    const theirMs = await peers.ask<number>(id, { kind: 'time' }, ANSWER_MS).catch(() => null);
    const roundTripMs = clock.monotonicMs() - sentMs;
    if (theirMs === null) break;
    if (best === null || roundTripMs < best.roundTripMs)
      best = { roundTripMs, offsetMs: theirMs - (clock.wallMs() - roundTripMs / 2) };
  }
  return best;
}
