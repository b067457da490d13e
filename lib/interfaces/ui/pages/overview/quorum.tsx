import { Facts, type Tone } from '../../components/basics.js';
import { message, number, plural } from '../../data/format.js';
import type { MasterListItem, Quorum } from '../../data/masters.js';

const STEP = 150;
const GROUND = 132;
const HEIGHTS: Readonly<Record<string, number>> = { leader: 98, follower: 68, unreachable: 40 };

function verdictOf({ status, masters, voters, spare }: Quorum): [Tone, string, string] {
  const down = masters.filter(({ role }) => role === 'unreachable').length;
  const margin =
    spare > 0
      ? `${plural(spare, down > 0 ? 'more master' : 'master')} may fail without stopping the cluster.`
      : voters < 3
        ? `With ${plural(voters, 'master')}, none may fail. Three masters survive the loss of one.`
        : 'No more masters may fail: the next failure stops the cluster.';
  if (status.alarms.length > 0)
    return ['bad', "The masters' states have diverged", 'Writes are refused until the alarm is resolved.'];
  if (spare < 0)
    return ['bad', 'The quorum is lost', `Bring back ${plural(-spare, 'master')} to serve again.`];
  if (status.trouble !== '') return ['warn', 'Electing a leader', 'Changes wait until there is one.'];
  if (down > 0) return ['warn', `Serving, with ${plural(down, 'master')} down`, margin];
  return ['good', masters.length === 1 ? 'The master is serving' : 'All masters are serving', margin];
}

export function needsAttention(quorum: Quorum): boolean {
  return verdictOf(quorum)[0] !== 'good' || quorum.masters.some(({ role }) => role === 'recovering');
}

export function QuorumLink({ quorum }: { quorum: Quorum }) {
  const [tone, headline, detail] = verdictOf(quorum);
  return (
    <a class={`pulse muted ${tone}`} href="#/masters" title={detail}>
      {headline} · {quorum.status.leader} leads
    </a>
  );
}

export function QuorumCard({ quorum }: { quorum: Quorum }) {
  const { status, masters, voters, spare } = quorum;
  const [tone, headline, detail] = verdictOf(quorum);
  const lags = masters.flatMap(({ lag }) => lag ?? []);
  const lag = Math.max(...lags);
  return (
    <section class="card quorum">
      <div>
        <h2 class={`pulse ${tone}`}>{headline}</h2>
        <p class="muted">{detail}</p>
        {status.trouble !== '' && <p class="muted">{message(status.trouble)}</p>}
        <Facts
          of={[
            ['Leader', status.leader === '' ? 'none' : <a href="#/masters">{status.leader}</a>],
            ['Term', number(status.term)],
            ['May fail', `${Math.max(0, spare)} of ${voters}`],
            ['Largest lag', lags.length === 0 ? '–' : `${number(lag)} ${lag === 1 ? 'entry' : 'entries'}`],
          ]}
        />
      </div>
      <Mesas masters={masters} />
    </section>
  );
}

/** Each master is a table mountain: the leader is the highest, and one that is down has sunk into the clouds. */
function Mesas({ masters }: { masters: readonly MasterListItem[] }) {
  const width = masters.length * STEP + 80;
  const label = masters.map(({ id, role }) => `${id}: ${role}`).join(', ');
  const leaderLast = [...masters.entries()].toSorted(
    ([, a], [, b]) => Number(a.role === 'leader') - Number(b.role === 'leader'),
  );
  return (
    <svg class="mesas" viewBox={`0 0 ${width} 175`} role="img" aria-label={label}>
      {leaderLast.map(([i, { id, role }]) => {
        const height = HEIGHTS[role] ?? 54;
        const x = 40 + (i + 0.5) * STEP;
        const top = GROUND - height;
        const foot = GROUND - height * 0.36;
        const side = i % 2 === 0 ? 1 : -1;
        return (
          <g key={id} class={role}>
            <g transform={`translate(${x} 0) scale(${side} 1)`}>
              <path
                class="rock"
                d={`M-104 ${GROUND}Q-78 ${foot + 10} -64 ${foot}L-61 ${top + 5}l5 -3h26l4 -2h44l3 6h30l7 3L62 ${foot}Q76 ${foot + 10} 104 ${GROUND}z`}
              />
              <path
                class="shade"
                d={`M-104 ${GROUND}Q-78 ${foot + 10} -64 ${foot}l24 5 22 -4 26 6 30 -5 24 -2Q76 ${foot + 10} 104 ${GROUND}z`}
              />
              <path
                class="cracks"
                d={`M-44 ${top + 12}V${foot - 5}M-22 ${top + 9}v${height * 0.26}M22 ${top + 14}V${foot - 2}M44 ${top + 16}v${height * 0.2}`}
              />
            </g>
            {role === 'leader' && <path class="flag" d={`M${x} ${top}v-20l15 5-15 5`} />}
            <text x={x} y={GROUND + 21} class="name">
              {id.length > 14 ? `${id.slice(0, 13)}…` : id}
            </text>
            <text x={x} y={GROUND + 38}>
              {role}
            </text>
          </g>
        );
      })}
      <path
        class="clouds"
        d={`M6 ${GROUND}H${width - 6}M20 ${GROUND - 9}h${width * 0.12}m${width * 0.14} 0h${width * 0.14}M${width - 24} ${GROUND - 9}h${-width * 0.16}`}
      />
    </svg>
  );
}
