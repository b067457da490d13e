import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { connectionFromEnv } from '../../../../lib/client/index.js';
import { authority } from '../../../support/certificates.js';
import { tempDirectory } from '../../../support/temp-directory.js';

describe('connectionFromEnv', () => {
  let directory: ReturnType<typeof tempDirectory>;
  before(() => void (directory = tempDirectory()));
  after(() => directory.remove());

  function file(name: string, content: string | Buffer): string {
    writeFileSync(`${directory.path}/${name}`, content);
    return `${directory.path}/${name}`;
  }

  it('gives the dev cluster for unset or empty variables', () => {
    const dev = { addresses: ['127.0.0.1:5060', '127.0.0.1:5160', '127.0.0.1:5260'] };
    assert.deepEqual(connectionFromEnv({}), dev);
    assert.deepEqual(connectionFromEnv({ TEPUI_MASTERS: '', TEPUI_TOKEN: '', TEPUI_TLS_CA: '' }), dev);
  });

  it('reads the addresses, the token and the certificates', () => {
    const env = {
      TEPUI_MASTERS: 'a:1, b:2',
      TEPUI_TOKEN: 't',
      TEPUI_TLS_CA: file('ca', 'ca\r\n'),
      TEPUI_TLS_CERT: file('cert', '\ufeffcert'),
      TEPUI_TLS_KEY: file('key', Buffer.from('\ufeffkey', 'utf16le')),
      TEPUI_ALLOW_PLAINTEXT_TOKEN: 'yes',
    };
    const tls = { ca: 'ca\n', cert: 'cert', key: 'key' };
    assert.deepEqual(connectionFromEnv(env), {
      addresses: ['a:1', 'b:2'],
      token: 't',
      tls,
      allowPlaintextToken: true,
    });
  });

  it('reads the PEM files again, and keeps the last usable ones while they are replaced', () => {
    const [old, next] = [authority('old'), authority('next')].map(({ cert, key }) => ({
      ca: String(cert),
      cert: String(cert),
      key: String(key),
    }));
    const { tls } = connectionFromEnv({
      TEPUI_TLS_CA: file('ca', old!.ca),
      TEPUI_TLS_CERT: file('cert', old!.cert),
      TEPUI_TLS_KEY: file('key', old!.key),
    });
    file('ca', '');
    file('cert', next!.cert);
    assert.deepEqual({ ...tls }, old);
    file('ca', next!.ca);
    file('key', next!.key);
    assert.deepEqual({ ...tls }, next);
  });

  it("reads a token's file again for each call", () => {
    const token = connectionFromEnv({ TEPUI_TOKEN: `@${file('token', 'old')}` }).token as () => string;
    file('token', 'new');
    assert.equal(token(), 'new');
  });

  it('names the variable that is wrong', () => {
    const missing = `${directory.path}/missing`;
    for (const env of [
      { TEPUI_MASTERS: 'host' },
      { TEPUI_TOKEN: `@${missing}` },
      { TEPUI_TLS_CA: missing },
      { TEPUI_TLS_KEY: file('key', 'k') },
    ])
      assert.throws(() => connectionFromEnv(env), {
        code: 'INVALID_ARGUMENT',
        message: new RegExp(Object.keys(env)[0]!),
      });
  });
});
