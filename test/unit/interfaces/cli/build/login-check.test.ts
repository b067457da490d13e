import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { checkLogin, type LoginCheck } from '../../../../../lib/interfaces/cli/build/login-check.js';

describe('the check of a login at a registry with a token service', () => {
  let address: string;
  let realm: string;
  const server = createServer(({ url, headers }, response) => {
    if (url === '/v2/')
      response.writeHead(401, { 'www-authenticate': `Bearer realm="${realm}",service="hub"` });
    else if (url !== '/token?account=me&service=hub') response.writeHead(503);
    else response.writeHead(headers.authorization === `Basic ${btoa('me:a:%41')}` ? 200 : 403);
    response.end();
  });

  function check(password: string, tokenService = `http://${address}/token`): Promise<LoginCheck> {
    realm = tokenService;
    return checkLogin({ address, username: 'me', password, ca: '' });
  }

  before(async () => {
    await once(server.listen(0, '127.0.0.1'), 'listening');
    address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  });
  after(() => void server.close());

  it('accepts only the right password', async () => {
    assert.deepEqual(
      [await check('a:%41'), await check('a')],
      [{ result: 'accepted' }, { result: 'refused' }],
    );
  });

  it('does not take an outage for a refusal', async () => {
    assert.deepEqual(await check('a', `http://${address}/down`), {
      result: 'untested',
      reason: 'status 503',
    });
  });

  it('sends a password without TLS only to what it knows as loopback', async () => {
    const mapped = address.replace('127.0.0.1', '[::ffff:127.0.0.1]');
    assert.deepEqual(await check('a', `http://${mapped}/token`), {
      result: 'untested',
      reason: 'its token service has no TLS',
    });
  });
});
