// Tags: slow, ci
import assert from 'node:assert/strict';
import { TEAM_SHARES } from '../../../lib/base/primitives/index.js';
import { AT_MASTER, SCALED_DOWN } from './shares/at-master.js';
import { IN_PROCESS, TeamWorld } from './shares/in-process.js';
import { SharedMaster } from './shares/shared-master.js';

describe('a team that fills its share leaves another team room to work', function () {
  this.timeout(180_000);
  let started: SharedMaster | undefined;
  after(() => started?.stop());

  for (const row of Object.keys(TEAM_SHARES) as (keyof typeof TEAM_SHARES)[]) {
    it(`${row}: ${TEAM_SHARES[row].what}`, async () => {
      const [inProcess, atMaster] = [IN_PROCESS[row], AT_MASTER[row]];
      if (inProcess !== undefined) return inProcess(new TeamWorld());
      assert.ok(atMaster !== undefined, 'each row of TEAM_SHARES needs a trial');
      if (started === undefined) await (started = new SharedMaster()).start(SCALED_DOWN);
      await started.newTeams();
      await atMaster(started);
    });
  }
});
