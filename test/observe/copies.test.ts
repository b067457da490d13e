import assert from 'node:assert/strict';
import { copyFindings } from '../../lib/observe/doctor/copies.js';
import { recoveryOptions } from '../../lib/observe/doctor/recovery.js';
import {
  describeRemedy,
  type AgentState,
  type CopiedVolume,
  type VolumeFacts,
} from '../../lib/orchestrator/index.js';

function volume(state: string, more: Partial<CopiedVolume> = {}, fault = ''): CopiedVolume {
  const copies = [{ agent_id: 'a2', agent_name: 'a2', state, fault }];
  return {
    name: 'db',
    isPrimaryLost: false,
    wanted: 2,
    set_id: 's',
    epoch: 1,
    copies,
    problem: '',
    failover_agent_id: 'a2',
    ...more,
  };
}

const agent = (id: string, state: AgentState['state']): AgentState => ({ id, name: id, state });

const LOST: VolumeFacts = {
  name: 'db',
  holder: { name: 'db', ordinal: 0 },
  volumes: ['db'],
  agent: agent('a1', 'lost'),
  isMissing: false,
  operation: null,
  orphanedOn: null,
  set: null,
  backup: null,
};

function copyOn(state: AgentState['state'], ageMs: number | null = 9000): NonNullable<VolumeFacts['set']> {
  const failoverTo = state === 'working' && ageMs !== null ? 'a2' : null;
  return {
    copies: [{ agent: agent('a2', state), ageMs }],
    failoverTo,
    failsOverByItself: false,
    isConfirmed: true,
  };
}

function factsAbout({ name, isPrimaryLost, automatic, failover_agent_id: to }: CopiedVolume): VolumeFacts {
  const set = { ...copyOn(to ? 'working' : 'lost'), failsOverByItself: automatic?.declined === '' };
  return {
    ...LOST,
    name,
    volumes: [name],
    agent: agent('a1', isPrimaryLost || automatic?.declined ? 'lost' : 'working'),
    set,
  };
}

const findings = (...volumes: CopiedVolume[]): string =>
  copyFindings(volumes, volumes.map(factsAbout))
    .map(({ code, subject }) => `${code} ${subject}`)
    .join();

describe("the doctor's findings about copies", () => {
  it('leave out a copy that is current or being filled', () => {
    assert.equal(findings(volume('current')) + findings(volume('filling')), '');
  });

  it('name a copy that lags, once for the volumes that are copied together', () => {
    assert.equal(findings(volume('lagging'), volume('lagging', { name: 'files' })), 'copy-lagging db');
  });

  it('name a copy that is unreachable, cannot be filled, or has no agent', () => {
    for (const one of [
      volume('unreachable'),
      volume('filling', {}, 'refused'),
      volume('current', { wanted: 3 }),
    ])
      assert.equal(findings(one), 'copy-missing db');
  });

  it('ask for a failover when the agent is lost', () => {
    assert.equal(findings(volume('lagging', { isPrimaryLost: true })), 'failover-needed db');
  });

  it('call a volume unavailable that has lost its agent and its copy', () => {
    assert.equal(
      findings(volume('unreachable', { isPrimaryLost: true, failover_agent_id: '' })),
      'volume-unavailable db',
    );
  });

  it('leave a lost agent to an automatic failover, unless that was declined', () => {
    const automatic = { max_loss_ms: 60_000, ready_agent_ids: [], declined: '' };
    assert.equal(findings(volume('current', { isPrimaryLost: true, automatic })), '');
    const declined = { automatic: { ...automatic, declined: 'the loss is too large' } };
    assert.equal(findings(volume('current', declined)), 'failover-declined db');
  });
});

describe('the remedy for a volume whose agent is lost', () => {
  const backup = { volume: 'db', ageMs: 60_000, isPartial: false };
  const cases: [string, Partial<VolumeFacts>, string][] = [
    [
      'prefers a copy to an older backup',
      { set: copyOn('working'), backup },
      'host-off fail-over, host-off restore-backup',
    ],
    [
      'prefers a backup to an older copy',
      { set: copyOn('working', 90_000), backup },
      'host-off restore-backup, host-off fail-over',
    ],
    [
      'prefers any copy to a backup of only some volumes',
      { set: copyOn('working', 90_000), backup: { ...backup, isPartial: true } },
      'host-off fail-over, host-off restore-backup',
    ],
    [
      'has no failover to an incomplete copy',
      { set: copyOn('working', null), backup },
      'host-off restore-backup',
    ],
    ['reactivates the drained agent of the only copy', { set: copyOn('inactive') }, 'reactivate-agent'],
    ['starts empty only without a copy or a backup', {}, 'data-given-up host-off replace-volume'],
    ['has no restore during a move', { backup, operation: 'move' }, 'wait, host-gone remove-agent'],
  ];
  for (const [title, facts, expected] of cases)
    it(title, () => {
      const kinds = recoveryOptions({ ...LOST, ...facts }).map(({ given, steps }) =>
        [...given, ...steps].map(({ kind }) => kind).join(' '),
      );
      assert.equal(kinds.join(', '), `start-agent, ${expected}`);
    });

  it('adopts the files of a removed agent that has returned', () => {
    const facts = { ...LOST, agent: agent('a1', 'removed'), orphanedOn: agent('a9', 'working'), backup };
    assert.equal(
      describeRemedy(recoveryOptions(facts)),
      'Get the data back with `tepui volumes adopt db --on a9`.',
    );
  });

  it('names the precondition before the command', () => {
    assert.equal(
      describeRemedy(recoveryOptions({ ...LOST, set: copyOn('working') })),
      'Start agent a1 again. Or make sure that the host of a1 is off, and go on with a copy: `tepui volumes failover db --host-is-off`.',
    );
  });
});
