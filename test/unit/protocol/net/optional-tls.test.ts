import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { connect, type AddressInfo, type Socket } from 'node:net';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { TLSSocket, connect as connectTls } from 'node:tls';
import { DAY_MS } from '../../../../lib/base/primitives/index.js';
import { acceptTlsToo, loadTls, paceRequests, type TlsFiles } from '../../../../lib/protocol/net/index.js';
import {
  CertificateAuthority,
  issueToFiles,
  newAuthority,
  type KeySet,
} from '../../../../lib/cluster/pki/index.js';
import { tempDirectory } from '../../../support/temp-directory.js';

const BODY = 'x'.repeat(300_000);
const REQUEST = `POST / HTTP/1.1\r\nhost: a\r\nconnection: close\r\ncontent-length: ${BODY.length}\r\n\r\n${BODY}`;

describe("a port that takes plain HTTP and TLS, with an agent's certificate", () => {
  let directory: ReturnType<typeof tempDirectory>;
  let files: TlsFiles;
  let keys: KeySet;
  let server: Server;
  let to: { host: string; port: number };

  const issue = (name: string): Promise<void> =>
    issueToFiles(keys, {
      kind: 'agent',
      name,
      files,
      hosts: ['127.0.0.1'],
      nowMs: Date.now(),
      lifetimeMs: DAY_MS,
    });
  const secure = (servername?: string): Socket =>
    connectTls({
      ...to,
      ca: new CertificateAuthority(keys).bundle,
      ...(servername !== undefined && { servername }),
    });
  const ask = async (socket: Socket): Promise<string> => {
    socket.write(REQUEST);
    return (await text(socket)).split('\r\n\r\n')[1]!;
  };

  before(async () => {
    directory = tempDirectory();
    const at = (name: string): string => path.join(directory.path, name);
    files = { cert: at('cert.pem'), key: at('key.pem'), ca: at('ca.pem') };
    keys = [await newAuthority([], Date.now())];
    await issue('a1');
    server = createServer((request, response) => {
      void text(request).then(({ length }) =>
        response.end(`${request.socket instanceof TLSSocket ? 'tls' : 'plain'} ${length}`),
      );
    });
    paceRequests(server);
    acceptTlsToo(server, files, 60_000);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    to = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  });

  after(() => {
    server.close();
    directory.remove();
  });

  it('serves both, under the name of all agents and under its own', async () => {
    const sockets = [connect(to), secure('agent.tepui.internal'), secure('a1.agent.tepui.internal')];
    assert.deepEqual(await Promise.all(sockets.map(ask)), ['plain 300000', 'tls 300000', 'tls 300000']);
  });

  it('cannot pose as a master or as another agent', async () => {
    for (const name of [undefined, 'localhost', 'a1', 'a2.agent.tepui.internal'])
      await assert.rejects(ask(secure(name)), { code: 'ERR_TLS_CERT_ALTNAME_INVALID' });
  });

  it('shows a renewed certificate, and keeps it while the files are of no use', async () => {
    await issue('renewed');
    assert.equal(await ask(secure('renewed.agent.tepui.internal')), 'tls 300000');
    writeFileSync(files.cert, 'half a cert');
    assert.throws(() => loadTls(files));
    assert.equal(await ask(secure('renewed.agent.tepui.internal')), 'tls 300000');
  });

  it('closes a connection that ends before its first byte, or breaks its handshake', async () => {
    const [silent, broken] = [connect(to).end(), connect(to)];
    broken.write(Buffer.alloc(100, 0x16));
    await Promise.all(
      [silent, broken].map(
        (socket) =>
          new Promise((resolve) =>
            socket
              .on('error', () => {})
              .on('close', resolve)
              .resume(),
          ),
      ),
    );
  });
});
