import assert from 'node:assert/strict';
import { fitsPrologue } from '../../../../lib/agent/tasks/supervisor/exec/prologue.js';
import type { UnixUser } from '../../../../lib/agent/common/platform/types.js';
import { identityFor, type IdentitySubject } from '../../../../lib/agent/tasks/processes/identity.js';
import { refOf } from '../../../../lib/agent/common/types.js';
import { shellTask } from '../../../support/agent/master-double.js';

const ANN: UnixUser = { name: 'ann', uid: 1000, gid: 1000, groups: [1000], home: '/' };
/** Like a directory service that ignores case, and one that gives the wrong entry for a number. */
const host = { switchesUsers: true, userIds: () => ANN };
const limited = (user: string): IdentitySubject => ({
  authorized: { user, privileged: false, grant: { root: false, privileged: false } },
});
const problem = (user: string | undefined, subject: IdentitySubject): string | undefined => {
  const found = identityFor(host, user, subject);
  return found !== undefined && 'problem' in found ? found.problem : undefined;
};

describe("a task's user", () => {
  it('is never another than its number says, even from a master that sends no grant', () => {
    assert.equal(problem('1000', {}), undefined);
    assert.equal(problem('1001', {}), 'user 1001 has uid 1000 on this host');
    assert.match(problem('4294968296', {})!, /is not a valid user/);
  });

  it("is the agent's own for the package lb, if the agent cannot become root", () => {
    const unprivileged = { ...host, switchesUsers: false };
    assert.equal(identityFor(unprivileged, 'root', { isBalancer: true }), undefined);
    assert.notEqual(identityFor(unprivileged, 'root', {}), undefined);
    assert.notEqual(identityFor(host, 'root', { isBalancer: true }), undefined);
  });

  it('must be spelt as its host does, unless root was granted', () => {
    assert.equal(problem('ANN', limited('ANN')), 'user ANN is called ann on this host; use that name');
    assert.equal(problem('ANN', {}), undefined);
  });

  it('is the one that was checked, though its framework has changed its user since', () => {
    assert.match(problem(undefined, { ...limited('bob'), frameworkUser: 'ann' })!, /authorized for user bob/);
    assert.match(problem(undefined, limited('bob'))!, /names no user/);
  });
});

describe('the shell that holds open files of cgroups', () => {
  it('is not used for a task with a variable that could run code in it', () => {
    const order = { ...refOf(shellTask('t', '')), sandbox: '/', file: '/bin/sh', argv: ['sh', '-c', 'true'] };
    assert.equal(fitsPrologue({ ...order, env: { A: 'a' } }), true);
    for (const name of ['LD_PRELOAD', 'LD_AUDIT', 'LD_LIBRARY_PATH', 'BASH_ENV', 'BASH_FUNC_echo%%', 'PS4'])
      assert.equal(fitsPrologue({ ...order, env: { [name]: 'a' } }), false, name);
  });
});
