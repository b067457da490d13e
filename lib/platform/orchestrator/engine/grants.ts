// Builds the launches of placed tasks. Templates can be slow to render, so each role gets a limited share of the thread's time.
import { TepuiError, randomHex, errorMessage } from '../../../base/primitives/index.js';
import { RENDER_LIMIT_MS } from '../../../workloads/spec/index.js';
import type { PlacementGrant } from './core.js';
import type { BuiltLaunch, PlacementMatch, PlacementSeat } from './matches.js';
import type { EnginePorts } from './ports.js';
import type { Owner } from './records.js';
import type { Stopwatch } from './stopwatch.js';

/** The time that building one role's launches may take in a round. A service or job is slow if one launch takes longer. */
const ROLE_SLICE_MS = 100;
/** The time that each launch adds to `ROLE_SLICE_MS`. Without it, a large round would put off most of its launches. */
const PER_LAUNCH_MS = 1;
/** After building a slow launch, the engine builds no other slow one for this multiple of the time that it took. */
const REST_FACTOR = 9;
/** The time limit for rendering the templates of a whole gang, whose members cannot be split over rounds. */
const GANG_RENDER_MS = 5_000;

export interface GrantResults {
  /** The launch of each match. A match that is missing here is placed again in a later round. */
  readonly made: ReadonlyMap<PlacementMatch, BuiltLaunch>;
  /** For each service or job whose launch could not be built, the error message, as when a template fails. */
  readonly faults: ReadonlyMap<Owner, string>;
  /** For each service or job whose templates are slow to render, how long it must wait for its turn. */
  readonly waitsMs: ReadonlyMap<Owner, number>;
}

export class Granter {
  private readonly ports: Pick<EnginePorts, 'clock' | 'random'>;
  private readonly stopwatch: Stopwatch;
  /** How long the last launch of each service or job took to build. The quickest are built first. */
  private readonly costsMs: Map<Owner, number> = new Map();
  private readonly slow: Set<Owner> = new Set();
  private restsUntilMs = 0;

  constructor(ports: Granter['ports'], stopwatch: Stopwatch) {
    this.ports = ports;
    this.stopwatch = stopwatch;
  }

  /** Forgets how long the launches of a service or job took to build. Call it when the spec changes or is deleted. */
  forget(owner: Owner): void {
    this.costsMs.delete(owner);
    this.slow.delete(owner);
  }

  grant(matches: readonly PlacementMatch[]): GrantResults {
    const { clock, random } = this.ports;
    const made = new Map<PlacementMatch, BuiltLaunch>();
    const faults = new Map<Owner, string>();
    const waitsMs = new Map<Owner, number>();
    const spentMs = new Map<string, number>();
    const costMs = ({ owner }: PlacementMatch): number => this.costsMs.get(owner) ?? 0;
    for (const matched of matches.toSorted((a, b) => costMs(a) - costMs(b))) {
      const { owner, role, gang } = matched;
      const startMs = clock.monotonicMs();
      const isSlow = this.slow.has(owner);
      const usedMs = spentMs.get(role) ?? 0;
      if (faults.has(owner) || waitsMs.has(owner)) continue;
      if (isSlow && startMs < this.restsUntilMs) waitsMs.set(owner, this.restsUntilMs - startMs);
      if (waitsMs.has(owner) || usedMs >= ROLE_SLICE_MS) continue;
      const renderMs = isSlow ? RENDER_LIMIT_MS : ROLE_SLICE_MS;
      const nowMs = this.stopwatch.read(clock);
      const leftMs = (): number => Math.max(1, Math.floor(startMs + GANG_RENDER_MS - clock.monotonicMs()));
      const complete = (seat: PlacementSeat): PlacementGrant => ({
        ...seat,
        unique: randomHex(random, 4),
        nowMs,
        get renderMs() {
          return gang === undefined ? renderMs : Math.min(renderMs, leftMs());
        },
      });
      let ranOut = false;
      try {
        made.set(matched, matched.make(complete));
      } catch (error) {
        ranOut = error instanceof TepuiError && error.code === 'DEADLINE';
        if (!ranOut) faults.set(owner, errorMessage(error));
        else if (gang !== undefined && isSlow)
          faults.set(
            owner,
            `the templates of all its tasks take longer than ${GANG_RENDER_MS / 1000} s to render`,
          );
      }
      const tookMs = ranOut ? renderMs : clock.monotonicMs() - startMs;
      spentMs.set(role, usedMs + tookMs - PER_LAUNCH_MS);
      this.costsMs.set(owner, Math.floor(tookMs));
      if (ranOut) this.slow.add(owner);
      else if (tookMs < ROLE_SLICE_MS) this.slow.delete(owner);
      else if (isSlow) this.restsUntilMs = startMs + (1 + REST_FACTOR) * tookMs;
    }
    return { made, faults, waitsMs };
  }
}
