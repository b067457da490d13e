import assert from 'node:assert/strict';
import { copyFindings } from '../../../../lib/platform/observe/doctor/copies.js';
import { isCrashLoopOver } from '../../../../lib/platform/observe/doctor/crash-loops.js';
import { blameFullVolume } from '../../../../lib/platform/observe/doctor/full-volumes.js';
import { serviceFindings } from '../../../../lib/platform/observe/doctor/services.js';
import { WorkloadEvents } from '../../../../lib/platform/observe/timeline/workload-events.js';
import { encodeRecord } from '../../../../lib/platform/orchestrator/engine/records.js';
import { serviceView } from '../../../../lib/platform/orchestrator/services/view.js';
import { ModelCluster } from '../orchestrator/support/model-cluster.js';
import { recoveryOptions } from '../../../../lib/platform/observe/doctor/recovery.js';
import {
  describeRemedy,
  option,
  type VolumeAgentState,
  type CopiedVolume,
  type VolumeFacts,
} from '../../../../lib/platform/orchestrator/index.js';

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

const agent = (id: string, state: VolumeAgentState['state']): VolumeAgentState => ({ id, name: id, state });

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

function copyOn(
  state: VolumeAgentState['state'],
  ageMs: number | null = 9000,
): NonNullable<VolumeFacts['set']> {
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

  it('name the quota if that may keep a copy out', () => {
    const one = volume('unreachable', { problem: 'too little free disk, or quota' });
    assert.match(copyFindings([one], [factsAbout(one)])[0]!.remedy, /tepui quota set/);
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
      'host-off fail-over, newer-copy-given-up host-off restore-backup',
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
    [
      'prefers the other members of a database to its backup',
      { backup, hasReplica: true },
      'cause-removed host-off replace-volume, host-off restore-backup',
    ],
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

  it('says how a removed agent can return', () => {
    const options = recoveryOptions({ ...LOST, agent: agent('a1', 'removed') });
    assert.match(describeRemedy(options), /^Let the removed agent a1 join again/);
  });

  it('says what a restore loses', () => {
    assert.match(
      describeRemedy(recoveryOptions({ ...LOST, backup, set: copyOn('faulty') })),
      /without the newer copy on a2, .*loses the writes since the backup of 1 min ago/,
    );
  });

  it('cancels a restore that finds no agent only for a newer copy', () => {
    const firstStep = (blockedCopyAgeMs: number): string =>
      recoveryOptions({
        ...LOST,
        backup,
        operation: 'restore',
        set: { ...copyOn('working'), blockedCopyAgeMs },
      })[0]!.steps[0]!.kind;
    assert.deepEqual([9000, 90_000].map(firstStep), ['cancel-restore', 'wait']);
  });

  it('does not wait for an automatic failover while the copies renew the lease', () => {
    const set = { ...copyOn('working'), failsOverByItself: true };
    assert.match(describeRemedy(recoveryOptions({ ...LOST, set })), /wait until the automatic failover/);
    assert.match(
      describeRemedy(recoveryOptions({ ...LOST, set: { ...set, isRenewedByCopies: true } })),
      /^Start agent a1 again\. Or restore its connection to the masters\..* Or make sure that the host of a1 is off, and go on with a copy[^.]*\.$/,
    );
  });

  it('names the precondition before the command', () => {
    assert.equal(
      describeRemedy(recoveryOptions({ ...LOST, set: copyOn('working') })),
      'Start agent a1 again. Or make sure that the host of a1 is off, and go on with a copy: `tepui volumes failover db --host-is-off`.',
    );
  });
});

describe('the finding for a service with volumes', () => {
  async function findingFor(reason: string, sinceMs: number, facts: Partial<VolumeFacts> = {}) {
    const cluster = new ModelCluster(1, 1);
    cluster.apply({ name: 'db', command: 'serve', volumes: [{ path: 'data', size: 5 }] });
    await cluster.healthy('db');
    const view = serviceView(cluster.truth, 'db')!;
    const waiting = [{ ...view.status.waiting[0]!, reason, since_ms: sinceMs }];
    const status = { ...view.status, state: 'degraded', waiting };
    return serviceFindings([{ ...view, status }], 0, [
      { ...LOST, agent: agent('a1', 'working'), ...facts },
    ])[0]!;
  }

  it('advises no move against a quota', async () => {
    const { remedy } = await findingFor('the quota limit of role a allows no more disk', 1);
    assert.equal(remedy, 'Raise the limit with `tepui quota set`, or ask for less in the spec.');
  });

  it('advises waiting while the volumes move on or are copied', async () => {
    const set = { ...copyOn('working'), movesOnTo: agent('a2', 'working') };
    assert.match((await findingFor('not enough mem', 1, { set })).remedy, /^Wait until the copy on a2/);
    assert.match((await findingFor('copying', 0, { operation: 'move' })).remedy, /^Wait until the volumes/);
  });

  it('has the remedy of its own full volume, and of no other', async () => {
    const killed = await findingFor('Disk limit exceeded: the volume data has 6 MB', 0);
    const remedyWith = (subject: string): string => {
      const options = [option({ kind: 'resize-volume', volume: subject, sizeMb: 9 })];
      return blameFullVolume(killed, [], [{ ...killed, subject, severity: 'critical', options }]).remedy;
    };
    assert.match(remedyWith('db:0/data'), /resize .*restarts its writers.*spec file/);
    assert.equal(remedyWith('other'), killed.remedy);
  });

  it('is no crash loop once a task has far outlived the failed ones', () => {
    const loopOf = (lifetimeMs: number) =>
      [-2, -1, 0].map((n) => ({ launchedMs: (n - 1) * lifetimeMs, timeMs: n * lifetimeMs }));
    assert.deepEqual(
      [isCrashLoopOver(loopOf(5000), 80_000), isCrashLoopOver(loopOf(120_000), 80_000)],
      [true, false],
    );
  });
});

describe('the timeline of a copied volume', () => {
  it('says once why a failover was declined', () => {
    const value = encodeRecord({ declined: 'not-in-sync', members: [{ name: 'db' }] });
    const [stateMachine, events] = [{ store: { get: () => ({ value }) } } as never, new WorkloadEvents()];
    const details = [1, 2].flatMap(() =>
      events.changed(stateMachine, 'service/db#copies/s').map(({ detail }) => detail),
    );
    assert.deepEqual(details, ['no copy is known to be within `maxLoss`']);
  });
});
