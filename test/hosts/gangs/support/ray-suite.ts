import assert from 'node:assert/strict';
import { InstalledPackage } from './packages.js';
import { GangSite } from './site.js';

/** A script that asks Ray's head for its nodes: with the installation's token, with a wrong token, and with none. */
const TOKENS = `
import os, subprocess, sys
ask = "import os, ray; ray._raylet.GcsClient(address=os.environ['RAY_ADDRESS']).get_all_node_info(timeout=60)"
for change in [{}, {"RAY_AUTH_TOKEN": "0" * 64}, {"RAY_AUTH_MODE": "disabled", "RAY_AUTH_TOKEN_PATH": ""}]:
    done = subprocess.run([sys.executable, "-c", ask], env=os.environ | change, capture_output=True, text=True)
    print("accepted" if done.returncode == 0 else "refused" if "Authentication" in done.stderr else done.stderr)
`;

describe('the package ray', () => {
  const site = GangSite.forSuite();
  const ray = new InstalledPackage(site, 'ray');
  let attempts: number[];

  it('finishes a computation that used both agents', async () => {
    attempts = await site.attemptsToLeave();
    await ray.install();
    await ray.computes(['host1', 'host2']);
  });

  it("gives each node its task's CPUs and memory", async () => {
    const listed = await site.cli('catalog run ray nodes');
    assert.equal(listed.match(/^\S+ +1 +0 +1024M +ray_worker\.\w+$/gm)?.length, 3, listed);
    assert.match(listed, /^\S+ +0 +0 +1024M +ray_head\./m);
  });

  it('listens only on the ports of its tasks', async () => {
    const { open, given } = await ray.listeners('head');
    const port = (address: string): string => address.split(':').at(-1)!;
    assert.ok(open.length >= 13, open.join());
    assert.deepEqual(
      open.filter((one) => !given.map(port).includes(port(one))),
      [],
    );
  });

  it('refuses a client without its token', async () => {
    assert.equal(await ray.runScript(TOKENS), 'accepted\nrefused\nrefused\n');
    for (const { ip, ports } of await ray.instances('worker')) {
      const { port } = ports.find(({ name }) => name === 'environments')!;
      const { status } = await fetch(`http://${ip}:${port}/get_runtime_envs_info`, { method: 'POST' });
      assert.equal(status, 401);
    }
  });

  it('computes again after its head is killed', async () => {
    await ray.rejoinAfter(async () => site.killTask((await ray.instances('head'))[0]!.id));
    await ray.computes();
  });

  it('has tried to reach no address outside the cluster', async () => {
    assert.deepEqual(await site.attemptsToLeave(), attempts);
  });

  it('leaves no process or secret when it is uninstalled', () => ray.leavesNothing());
});
