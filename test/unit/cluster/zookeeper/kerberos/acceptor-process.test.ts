import assert from 'node:assert/strict';
import path from 'node:path';
import { AcceptorProcess } from '../../../../../lib/cluster/zookeeper/kerberos/acceptor-process.js';
import { tempDirectory } from '../../../../support/temp-directory.js';

describe("the queue of a master's Kerberos process", () => {
  it('turns away the requests beyond its limit, and drops those whose client has gone', async () => {
    const directory = tempDirectory();
    const file = (name: string): string => path.join(directory.path, name);
    // The rule is not valid, so every host answers, whether or not it has the library.
    const names = { removeHostFromPrincipal: false, removeRealmFromPrincipal: false, authToLocal: ['?'] };
    const acceptor = new AcceptorProcess({ keytab: file('keytab'), ...names }, file('cache'), {
      waitingRequests: 2,
    });
    const answered: string[] = [];
    const ask = (name: string, isGone = false): Promise<string> =>
      new Promise((resolve) => {
        acceptor.ask(
          { kind: 'ticket', token: Uint8Array.of(0x60) },
          () => isGone,
          (reply) => {
            answered.push(name);
            resolve(reply.kind === 'unavailable' ? reply.reason : reply.kind);
          },
        );
      });
    try {
      void ask('running');
      void ask('gone', true);
      const waiting = ask('waiting');
      assert.equal(await ask('too many'), '2 other logins are waiting');
      assert.match(await waiting, /^zookeeper\.kerberos/);
      assert.deepEqual(answered, ['too many', 'running', 'waiting']);
    } finally {
      acceptor.stop();
      directory.remove();
    }
  });
});
