import assert from 'node:assert/strict';
import { ORCHESTRATOR_ID, type FrameworkId } from '../../../../../lib/base/primitives/index.js';
import { ContentCheck } from '../../../../../lib/cluster/master/scheduler/authorize-content.js';
import { authorizeLaunch } from '../../../../../lib/cluster/master/scheduler/authorize.js';
import type { AcceptTask, StateMachine } from '../../../../../lib/consensus/state/index.js';
import { fileWrite } from '../../../../../lib/platform/store/tasks/records.js';
import { ADMIN_LAUNCH, FULL_ACCESS, type Access } from '../../../../../lib/protocol/auth/index.js';
import { findStoredInputs, mesosCodecs, storedUploadUri } from '../../../../../lib/protocol/wire/index.js';
import { taskInfo } from '../world.js';

const UPLOAD = { sha256: 'a'.repeat(64), size: 5000, directory: true, executable: false };
const EMPTY = { store: { get: () => null } } as unknown as StateMachine;
const FILE = { size: 5000, teams: ['team:a'], lease_until_ms: 0, collecting: false, data: Buffer.alloc(0) };
const STORED = { store: { get: () => fileWrite(EMPTY, UPLOAD.sha256, FILE) } } as unknown as StateMachine;

function memberOf(team: string): Access {
  return { ...FULL_ACCESS, allows: (_, target) => target !== ADMIN_LAUNCH, uidOwnerIn: () => team };
}

function launch(state: StateMachine, access: Access, frameworkId = 'f'): AcceptTask {
  const info = { ...taskInfo('t', 'a'), command: { value: 'true', uris: [storedUploadUri(UPLOAD)] } };
  const task = {
    spec: mesosCodecs.taskInfo.encode(info),
    protocol: 1,
    executor: null,
    resources: [],
  } as unknown as AcceptTask;
  const content = new ContentCheck(state, access, frameworkId as FrameworkId);
  return authorizeLaunch({ access, roles: ['*'], user: 'ann', uidOf: () => 1, content }, info, task, false);
}

describe('the launch of a task with a stored upload', () => {
  it("gives the task its team's directory", () => {
    const { spec } = launch(STORED, memberOf('team:a'));
    assert.deepEqual(findStoredInputs(spec), { inputs: { upload: UPLOAD }, team: 'team:a' });
  });

  it("is refused for another team's directory, as for one that does not exist", () => {
    const message = 'your team has no directory aaaaaaaaaaaa of 5000 bytes on the masters; upload it again';
    for (const state of [STORED, EMPTY])
      assert.throws(() => launch(state, memberOf('team:b')), { code: 'FILE_MISSING', message });
  });

  it("gives no directory to a service or job, whose launch has the orchestrator's rights", () => {
    assert.equal(findStoredInputs(launch(STORED, FULL_ACCESS, ORCHESTRATOR_ID).spec), null);
  });
});
