import assert from 'node:assert/strict';
import { copyFindings } from '../../lib/observe/doctor/copies.js';
import type { CopiedVolume } from '../../lib/orchestrator/index.js';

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

const findings = (...volumes: CopiedVolume[]): string =>
  copyFindings(volumes)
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

  it('leave a lost agent to an automatic failover, unless that was declined', () => {
    const automatic = { max_loss_ms: 60_000, ready_agent_ids: [], declined: '' };
    assert.equal(findings(volume('current', { isPrimaryLost: true, automatic })), '');
    const declined = { automatic: { ...automatic, declined: 'the loss is too large' } };
    assert.equal(findings(volume('current', declined)), 'failover-declined db');
  });
});
