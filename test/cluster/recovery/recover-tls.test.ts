// Tags: slow
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { stringify } from 'yaml';
import { Operator } from '../../../lib/client/index.js';
import { authority, certificate } from '../../support/certificates.js';
import { eventually } from '../../support/eventually.js';
import { suiteOffset } from '../../support/suite-offset.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TepuiProcess, tepui } from '../../support/tepui-process.js';

const LIMIT_MS = 90_000;

describe('tepui recover, of one of three masters with TLS', function () {
  this.timeout(240_000);
  const offset = suiteOffset(3);
  const directory = tempDirectory();
  const masters = new Map<string, TepuiProcess>();
  const file = (name: string): string => path.join(directory.path, name);

  after(async () => {
    for (const master of masters.values()) await master.end('SIGKILL');
    directory.remove();
  });

  it('is refused while the other two serve, and says whom it could not ask', async () => {
    const ca = authority('an authority');
    const own = certificate('masters', ['127.0.0.1'], ca, 'an authority');
    const tls = { ca: file('ca.pem'), cert: file('cert.pem'), key: file('key.pem'), allowUnnamed: true };
    writeFileSync(tls.ca, ca.cert);
    writeFileSync(tls.cert, own.cert);
    writeFileSync(tls.key, own.key);
    const ids = ['m1', 'm2', 'm3'];
    const listener = (base: number, i: number): string => `127.0.0.1:${base + 100 * i + offset()}`;
    const members = Object.fromEntries(ids.map((id, i) => [id, listener(5070, i)]));
    for (const [i, id] of ids.entries()) {
      const listen = { grpc: listener(5060, i), peer: listener(5070, i), zookeeper: 'off', http: 'off' };
      writeFileSync(file(`${id}.yaml`), stringify({ id, dataDir: file(id), listen, members, tls }));
      masters.set(id, new TepuiProcess(['master', '--config', file(`${id}.yaml`)]));
    }
    const operator = new Operator({
      addresses: ids.map((_, i) => listener(5060, i)),
      tls: { ca: ca.cert.toString() },
    });
    const leads = async (): Promise<boolean> => {
      const { leader, members: known } = await operator.status(2000);
      return leader !== null && known.filter(({ healthy }) => healthy).length === masters.size;
    };
    const m1HasAll = async (): Promise<boolean> => {
      const [m1, ...others] = (await operator.status(2000)).members;
      return others.every(({ appliedIndex }) => m1!.appliedIndex >= appliedIndex);
    };
    try {
      await eventually(leads, LIMIT_MS, 'all three serve');
      // A token is issued only once every member has announced itself in the log. The data directory of m1 needs those
      // addresses.
      const token = { kind: 'add', id: null, replaces: null } as const;
      await eventually(() => operator.changeMembers(token), LIMIT_MS, 'all have told where they are');
      await eventually(m1HasAll, LIMIT_MS, 'm1 knows');
      await masters.get('m1')!.end();
      masters.delete('m1');
      await eventually(leads, LIMIT_MS, 'two serve');
    } finally {
      operator.close();
    }
    const blind = await tepui(['recover', file('m1')]);
    assert.match(
      blind.stderr,
      new RegExp(`warning: ${listener(5060, 1)} could not be checked for a running master: no answer`),
    );
    const { code, stderr } = await tepui(['recover', file('m1'), '--yes', '--ca', tls.ca]);
    assert.equal(code, 3, stderr);
    assert.match(stderr, /m[23] leads cluster \w+ right now.*\[RECOVERY_NOT_NEEDED\]/);
  });
});
