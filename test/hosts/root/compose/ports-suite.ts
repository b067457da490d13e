// Run by ../compose.test.ts.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { stringify } from 'yaml';
import { Operator } from '../../../../lib/client/index.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { TepuiProcess } from '../../../support/tepui-process.js';
import { until } from '../../../support/network-site.js';

const MASTER = '127.0.0.1:5060';

describe('published ports under tepui dev, whose two agents share a host', () => {
  const scratch = tempDirectory();
  const env = { HOME: scratch.path, XDG_CONFIG_HOME: '', XDG_STATE_HOME: '', TEPUI_TIMEOUT: '60' };
  const operator = new Operator({ addresses: [MASTER], timeoutMs: 30_000 });
  let dev: TepuiProcess;

  /** The image is never pulled, since no instance runs. */
  function project(name: string, port: number): string {
    const file = path.join(scratch.path, name, 'compose.yaml');
    fs.mkdirSync(path.dirname(file), { recursive: true });
    fs.writeFileSync(
      file,
      stringify({
        'x-tepui': { stateful: false },
        services: { web: { image: '127.0.0.1:1/none', scale: 0, ports: [`${port}:80`] } },
      }),
    );
    return file;
  }

  async function tepui(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await new TepuiProcess([...args, '--masters', MASTER], { env })
      .whenEnded;
    assert.equal(code, 0, stdout + stderr);
    return stdout + stderr;
  }

  before(() => {
    const flags = ['--masters', '1', '--no-sample', '--apply', project('first', 8080)];
    dev = new TepuiProcess(['dev', '--dir', path.join(scratch.path, 'dev'), ...flags], { env });
  });

  after(() => {
    operator.close();
    dev.child.kill('SIGKILL');
  });

  it('get a load balancer from --apply, and no warning of the second agent', async () => {
    await until('the port is published', () => /is published at|warning/.test(dev.stderr) || dev.hasEnded);
    assert.match(
      dev.stderr,
      /package lb is installed.*\nfirst\/web: port 80 is published at 127.0.0.1:8080\n/,
    );
    assert.doesNotMatch(dev.stderr, /warning/);
  });

  it('are refused to a second project', async () => {
    const args = ['apply', '--masters', MASTER, '-f', project('second', 8080)];
    const { code, stderr } = await new TepuiProcess(args, { env }).whenEnded;
    assert.equal(code, 2);
    assert.match(stderr, /line \d+: port 8080 is already published by first\/web; publish another/);
  });

  it('get none that would open the ports of other services, and the command is named', async () => {
    await tepui('uninstall', 'lb');
    assert.match(
      await tepui('apply', '-f', project('third', 8083)),
      /nothing serves port 8083 of third\/web.*`tepui install lb`.*also serves first\/web/,
    );
    assert.deepEqual((await operator.services.list({ prefix: 'lb/' })).items, []);
  });
});
