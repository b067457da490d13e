// Tags: slow
import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo, type Server } from 'node:net';
import path from 'node:path';
import { stringify } from 'yaml';
import { freePort } from '../../../chaos/cluster/ports.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TepuiProcess, logTail, tepui } from '../../support/tepui-process.js';
import { eventually } from '../../support/eventually.js';

const MASTER = {
  id: 'm1',
  listen: { grpc: '127.0.0.1:0', peer: '127.0.0.1:0', zookeeper: 'off', http: 'off' },
  members: { m1: '127.0.0.1:5070' },
};

describe('a bad configuration of a process', function () {
  this.timeout(60_000);
  const directory = tempDirectory();
  const dataDir = path.join(directory.path, 'data');
  let files = 0;
  after(() => directory.remove());

  function write(text: string): string {
    const file = path.join(directory.path, `config-${files++}.yaml`);
    writeFileSync(file, text);
    return file;
  }

  /** Expects exit code 2, one error that matches, and no trace of a data directory. */
  async function refused(args: readonly string[], says: RegExp): Promise<void> {
    const { code, stdout, stderr } = await tepui(args);
    assert.match(stderr, says);
    assert.equal(code, 2, stderr);
    assert.equal(stdout, '');
    assert.equal(existsSync(dataDir), false, 'the data folder was made');
    assert.doesNotMatch(stderr, /\n\s+at /, 'a stack is no message for people');
  }

  it('is refused by name: an unknown key', () =>
    refused(['master', '--config', write(stringify({ ...MASTER, dataDir, lisen: {} }))], /"lisen"/));

  it('is refused by name: an unknown flag', () =>
    refused(['agent', '--lisen', 'x'], /unknown option '--lisen'/));

  it('is warned of variables that nothing reads, and runs', async () => {
    const { code, stdout, stderr } = await tepui(['--version'], { env: { TEPUI_MASTRES: 'h:1' } });
    assert.equal(code, 0);
    assert.match(stdout, /^\d+\.\d+\.\d+/);
    assert.match(stderr, /warning: unknown variable TEPUI_MASTRES/);
  });

  it('opens public listeners without TLS if insecure and --open-listeners are set, with a warning', async () => {
    const listen = { grpc: '0.0.0.0:0', peer: '127.0.0.1:0', zookeeper: 'off', http: 'off' };
    const config = { ...MASTER, dataDir: path.join(directory.path, 'open'), listen, insecure: true };
    const master = new TepuiProcess([
      'master',
      '--config',
      write(stringify(config)),
      '--open-listeners',
      'grpc,http',
    ]);
    try {
      await eventually(() => existsSync(path.join(config.dataDir, 'identity.json')), 30_000, master.stderr);
    } finally {
      await master.end();
    }
    assert.match(
      master.stderr,
      /warning: openListeners: anyone who reaches 0\.0\.0\.0:0 needs no credentials/,
    );
  });

  it('ends a master of which only a part could start, with the reason in its log', async () => {
    const port = await freePort();
    // These are two names of one address, so the clash shows only when the second listener opens.
    const listen = { ...MASTER.listen, grpc: `127.0.0.1:${port}`, http: `localhost:${port}` };
    const config = { ...MASTER, dataDir: path.join(directory.path, 'part'), listen };
    const { code, stderr } = await tepui(['master', '--config', write(stringify(config))]);
    assert.equal(code, 1, stderr);
    assert.match(stderr, /EADDRINUSE/);
    assert.match(logTail(config.dataDir), /EADDRINUSE/);
  });

  describe('of ports that another program holds', () => {
    let server: Server;
    let port: number;
    before(async () => {
      server = createServer();
      await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
      ({ port } = server.address() as AddressInfo);
    });
    after(() => server.close());

    for (const key of ['grpc', 'peer', 'zookeeper', 'http']) {
      it(`names the port and the key: listen.${key}`, () => {
        const listen = { ...MASTER.listen, [key]: `127.0.0.1:${port}` };
        return refused(
          ['master', '--config', write(stringify({ ...MASTER, dataDir, listen }))],
          new RegExp(
            `port ${port} \\(127\\.0\\.0\\.1:${port}\\) is in use: .*\`listen\\.${key}\` to another address`,
          ),
        );
      });
    }

    for (const key of ['zookeeper', 'http']) {
      it(`says how to turn the listener off: listen.${key}`, () => {
        const listen = { ...MASTER.listen, [key]: `127.0.0.1:${port}` };
        return refused(
          ['master', '--config', write(stringify({ ...MASTER, dataDir, listen }))],
          /set `listen\.\w+` to another address, or to `off`/,
        );
      });
    }

    it('names --port-offset to people who start dev', () =>
      refused(
        ['dev', '--dir', dataDir, '--port-offset', String(port - 5060)],
        new RegExp(`port ${port} .* is in use: .*--port-offset`),
      ));
  });
});
