import assert from 'node:assert/strict';
import { mayStillExist, type DoctorObservation } from '../../../../lib/platform/observe/doctor/hidden.js';
import { finding } from '../notify/support.js';

const place = { agentId: 'a1', role: 'r', id: 'v' };
const DEPLOYING_STORES = { spec: { role: 'tepui-history' }, status: { state: 'deploying' } };
const CLEAR = {
  findings: [],
  masters: [{ id: 'm1', connected: true, report: { findings: [], volumes: [['a1 r v', 1, 0.1]] } }],
  away: new Set(),
  unprobed: new Set(),
  ...service('healthy', 1),
  ...copy('current'),
  ...backup('ok'),
  lastRuns: [],
  acmeHosts: [],
  routes: { gaps: [] },
  volume: () => ({ place, limitMb: 10, isDeclared: true }),
  restores: () => [],
  isUnrevoked: () => false,
};

function service(state: string, ready: number, deployment = {}): object {
  return { services: [{ spec: { role: 'r' }, status: { name: 'x', state, ready, desired: 1, deployment } }] };
}

function copy(state: string): object {
  return { copied: [{ name: 'x', wanted: 2, set_id: 's', problem: '', copies: [{ state, fault: '' }] }] };
}

function backup(state: string): object {
  return { backups: { subjects: [{ name: 'x', role: 'r', state }] } };
}

describe('a problem that the doctor no longer lists', () => {
  const mute = { masters: [{ id: 'm1', connected: true, report: null }] };
  const cases: [code: string, when: string, sight: object][] = [
    ['copy-lagging', 'the copy is unreachable', copy('unreachable')],
    ['copy-missing', 'the new copy is being filled', copy('filling')],
    ['failover-needed', "the volume's agent is away", { away: new Set(['a1']) }],
    ['failover-kept-writes', 'an agent is away', { away: new Set(['a1']) }],
    ['volume-full', 'nobody measures the volume', mute],
    ['low-disk', "the agent's master does not answer", mute],
    ['low-memory', 'the agent restarts', { away: new Set(['x']) }],
    ['memory-limit', 'an agent restarts', { away: new Set(['a1']) }],
    ['volume-filling', 'nobody measures the volume', mute],
    ['no-auth', 'a master does not answer', mute],
    ['network-blocked', 'the probe has no answer', { unprobed: new Set(['x']) }],
    ['backup-overdue', 'the backup fails', backup('failed')],
    ['backup-failed', 'backups are turned off', backup('stopped')],
    ['restore-failed', 'the restore is repeated', { restores: () => [{ state: 'downloading' }] }],
    ['service-degraded', 'a new version is deployed', service('deploying', 0)],
    ['crash-loop', 'the instance is unreachable', service('degraded', 0)],
    ['deployment-failed', 'the rollback is a day old', service('healthy', 1, { rollback_of: 2 })],
    ['job-missed', 'the next run fails', { lastRuns: [{ name: 'x', result: 'failed' }] }],
    ['acme-not-issued', 'the order is repeated', { acmeHosts: [{ service: 'x', state: 'ordering' }] }],
    ['route-failing', 'a load balancer does not report', { routes: { gaps: ['silent'] } }],
    ['history-down', 'the stores are deployed anew', { services: [DEPLOYING_STORES] }],
    ['history-full', 'the stores are deployed anew', { services: [DEPLOYING_STORES] }],
    ['token-expiry', 'the masters have forgotten its use', { isUnrevoked: () => true }],
  ];
  for (const [code, when, sight] of cases)
    it(`${code} has not ended when ${when}`, () => {
      const verdicts = [sight, {}].map((one) =>
        mayStillExist({ ...CLEAR, ...one } as unknown as DoctorObservation, finding(code, 'x')),
      );
      assert.deepEqual(verdicts, [true, false]);
    });
});
