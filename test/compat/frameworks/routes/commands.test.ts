import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { freePort } from '../../../../chaos/cluster/ports.js';
import { DevCluster } from '../../../support/dev-cluster.js';
import { eventually } from '../../../support/eventually.js';
import { haproxyProgram } from '../../../support/haproxy-versions.js';
import { tepui } from '../../../support/tepui-process.js';
import { send } from './rig.js';

describe('what commands say about routes', () => {
  let cluster: DevCluster;

  async function cli(line: string): Promise<string> {
    const { code, stdout, stderr } = await tepui([
      ...line.split(' '),
      '--masters',
      cluster.grpcAddresses.join(),
    ]);
    return `exit ${code}\n${stdout}${stderr}`;
  }

  function file(name: string, text: string): string {
    fs.writeFileSync(path.join(cluster.dir, name), text);
    return path.join(cluster.dir, name);
  }

  function apply(name: string, lb: object, instances = 0): Promise<string> {
    const ports = [{ name: 'http', lb: { hosts: [`${name}.test`], ...lb } }];
    return cli(
      `apply -f ${file('spec.json', JSON.stringify({ name, command: 'sleep 600', ready: { command: 'true' }, cpus: 0.01, instances, ports }))}`,
    );
  }
  const setSecret = (value: string) => cli(`secrets set staff --file ${file('staff', value)}`);

  before(async () => {
    // It installs the HAProxy that the package runs.
    haproxyProgram('2.6');
    cluster = await DevCluster.start({ masters: 1, agents: 1 });
    await setSecret('ann:word');
    await apply('shop', {
      redirectFrom: ['www.shop.test'],
      routes: [{ path: '/admin', basicAuth: 'staff' }],
    });
  });
  after(() => cluster.stop());

  it('`secrets set` refuses a value that would close a route, or keep an old password', async () => {
    const before = await cli('secrets --json');
    assert.match(await setSecret('ann:$apr1$a$b'), /^exit [1-9].*line 1 has a password hash/s);
    assert.match(await setSecret('ann:old\nann:new'), /line 2 repeats a user/);
    assert.match(await setSecret('ann: word'), /line 1 has a space/);
    assert.deepEqual(
      /"updatedMs": ?\d+/.exec(await cli('secrets --json'))![0],
      /"updatedMs": ?\d+/.exec(before)![0],
    );
    assert.match(await setSecret('ann:new'), /^exit 0.*routes within seconds/s);
  });

  it('`routes` shows guards and redirects', async () => {
    assert.match(
      await cli('routes show shop'),
      /shop.test\/admin .* basicAuth\n.*www.shop.test.* redirect to shop.test/,
    );
  });

  it("`apply` warns of a route that opens a part of another service's guarded path", async () => {
    const lb = { hosts: ['shop.test'], path: '/admin/tool' };
    assert.match(await apply('tool', lb), /admin\/tool does not inherit basicAuth from service shop/);
    assert.doesNotMatch(await apply('tool', { ...lb, basicAuth: 'staff' }), /inherit/);
  });

  it('`rollout undo` warns of the guards that it removes', async () => {
    await apply('blog', {});
    await apply('blog', { routes: [{ path: '/admin', basicAuth: 'staff' }] });
    assert.match(
      await cli('rollout undo blog -d --to 1'),
      /warning: this removes basicAuth of blog.test\/admin/,
    );
    assert.doesNotMatch(await cli('rollout undo blog -d --to 2'), /warning/);
  });

  it('`services` and `apply` mention the maintenance page', async () => {
    await apply('wiki', {});
    await cli('routes maintenance wiki on');
    for (const output of [await cli('services'), await cli('services show wiki'), await apply('wiki', {})])
      assert.match(output, /tepui routes maintenance wiki off/);
  });

  it('`apply` says that a route needs a load balancer', async () => {
    assert.match(await apply('lone', {}, 1), /tepui install lb/);
  });

  it('`logs --access` has the requests from before an upgrade of the package lb', async () => {
    const port = await freePort(1);
    assert.match(
      await cli(
        `install lb --set address=127.0.0.1 --set httpPort=${port} --set httpsPort=0 --set stopDelay=0`,
      ),
      /^exit 0/,
    );
    const isLogged = async (target: string) => {
      await send(port, 'shop.test', target).catch(() => {});
      return (await cli('logs shop --access')).includes(target);
    };
    await eventually(() => isLogged('/before'), 60_000);
    assert.match(await cli('upgrade lb --set trustedProxies=127.0.0.2'), /^exit 0/);
    await eventually(() => isLogged('/after'), 60_000);
    assert.match(await cli('logs shop --access'), /\/before.*\/after/s);
  });
});
