import assert from 'node:assert/strict';
import { TASK_STATE, type StateMachine } from '../../../../lib/consensus/state/index.js';
import { fileWrite } from '../../../../lib/platform/store/tasks/records.js';
import { readableFile, writerTeam, type FileCaller } from '../../../../lib/platform/store/tasks/rights.js';
import { FULL_ACCESS } from '../../../../lib/protocol/auth/index.js';
import {
  emptyLaunch,
  mesosCodecs,
  storedUploadUri,
  withAuthorizedLaunch,
  withTaskLaunch,
} from '../../../../lib/protocol/wire/index.js';

const [INPUT, OTHER, UPLOAD] = ['a'.repeat(64), 'b'.repeat(64), 'c'.repeat(64)];
const UNKNOWN = { code: 'UNKNOWN_TASK' };

/** The agents `id1` and `id2`, named a1 and a2, two files of the team, and one task on the first agent. */
function stateWith({
  hasEnded = false,
  scheduled = true,
  uploadTeam = undefined as string | undefined,
} = {}): StateMachine {
  const inputs = { in: { sha256: INPUT, size: 1, directory: false, executable: false } };
  const uris = [UPLOAD, OTHER].map((sha256) => storedUploadUri({ sha256, size: 1 }));
  const info = withTaskLaunch(
    { name: 't', task_id: { value: 't' }, agent_id: { value: 'id1' }, command: { uris } },
    { ...emptyLaunch(), work: { inputs, outputs: [], team: 'team:shop' } },
  );
  const spec = withAuthorizedLaunch(mesosCodecs.taskInfo.encode(info), {
    user: '',
    privileged: false,
    grant: { root: false, privileged: false },
    ...(scheduled && { scheduled }),
    ...(uploadTeam !== undefined && { uploadTeam }),
  });
  const file = { size: 1, teams: ['team:shop'], lease_until_ms: 0, collecting: false, data: Buffer.of(1) };
  const record = fileWrite({ store: { get: () => null } } as unknown as StateMachine, INPUT, file);
  return {
    agents: { get: (id: string) => ({ attributes: [], hostname: id.replace('id', 'a') }) },
    tasks: {
      get: () => ({ agentId: 'id1', state: hasEnded ? TASK_STATE.FINISHED : TASK_STATE.RUNNING, spec }),
    },
    store: { get: () => record },
  } as unknown as StateMachine;
}

function agent(name: string, agent_id: string): FileCaller {
  return {
    access: FULL_ACCESS,
    certificate: {} as FileCaller['certificate'],
    nameAgent: () => name,
    attempt: { agent_id, framework_id: 'f', task_id: 't' },
  };
}

describe("an agent's rights to tasks' files", () => {
  it("cover its task's inputs, and storing for that task's team", () => {
    assert.equal(writerTeam(stateWith(), agent('a1', 'id1')), 'team:shop');
    assert.equal(readableFile(stateWith(), agent('a1', 'id1'), INPUT).size, 1);
    assert.throws(() => readableFile(stateWith(), agent('a1', 'id1'), OTHER), { code: 'FILE_MISSING' });
  });

  it("do not cover another agent's task, under either id", () => {
    for (const id of ['id1', 'id2']) {
      assert.throws(() => writerTeam(stateWith(), agent('a2', id)), UNKNOWN);
      assert.throws(() => readableFile(stateWith(), agent('a2', id), INPUT), UNKNOWN);
    }
  });

  it('do not cover a task that has ended, or that no scheduler launched', () => {
    for (const state of [stateWith({ hasEnded: true }), stateWith({ scheduled: false })])
      assert.throws(() => writerTeam(state, agent('a1', 'id1')), UNKNOWN);
  });
});

describe("an agent's rights to a stored upload", () => {
  const checked = { scheduled: false, uploadTeam: 'team:shop' };

  it('cover reading the directory that the masters checked, and nothing else', () => {
    const [state, own] = [stateWith(checked), agent('a1', 'id1')];
    assert.equal(readableFile(state, own, UPLOAD).size, 1);
    for (const sha256 of [OTHER, INPUT])
      assert.throws(() => readableFile(state, own, sha256), { code: 'FILE_MISSING' });
    assert.throws(() => writerTeam(state, own), UNKNOWN);
  });

  it("do not cover another agent's task, under either id", () => {
    for (const id of ['id1', 'id2'])
      assert.throws(() => readableFile(stateWith(checked), agent('a2', id), UPLOAD), UNKNOWN);
  });

  it('do not cover a task that has ended, or whose URI no master has checked', () => {
    for (const state of [stateWith({ ...checked, hasEnded: true }), stateWith({ scheduled: false })])
      assert.throws(() => readableFile(state, agent('a1', 'id1'), UPLOAD), UNKNOWN);
  });
});
