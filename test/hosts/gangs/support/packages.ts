// The helpers that the suites of Ray and Dask share.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { SOFTWARE_DIR } from '../../../compat/catalog/cluster.js';
import { EXAMPLES, until, type GangSite } from './site.js';

/** The sum of the squares below 10,000. */
const SUM = 333_283_335_000;

export class InstalledPackage {
  private readonly site: GangSite;
  private readonly name: string;

  constructor(site: GangSite, name: string) {
    this.site = site;
    this.name = name;
  }

  /** Installs the package with three workers, of which two share a host. */
  async install(): Promise<void> {
    await this.site.cli(`install ${this.name} --software-dir ${SOFTWARE_DIR} --set workers=3`);
  }

  async instances(service: string) {
    return (await this.site.operator.services.get(`${this.name}/${service}`)).instances;
  }

  /** Asserts that a computation gives the right sum and runs on these hosts, by default those of all workers. */
  async computes(hosts?: readonly string[]): Promise<void> {
    const expected = hosts ?? [...new Set((await this.instances('worker')).map(({ host }) => host))].sort();
    const output = await this.submit(path.join(EXAMPLES, `${this.name}_squares.py`));
    assert.equal(output, `sum ${SUM}, computed on ${expected.join(', ')}\n`);
  }

  runScript(text: string): Promise<string> {
    const file = path.join(this.site.dir, 'script.py');
    writeFileSync(file, text);
    return this.submit(file);
  }

  /** Returns the TCP addresses on which the programs listen, and the addresses of the ports that their tasks were given. */
  async listeners(head: string): Promise<{ open: string[]; given: string[] }> {
    const list = `ss -Hltnp | grep -v '"\\(node\\|tepui\\)' | awk '{ print $4 }'`;
    const open = await Promise.all(this.site.agentHosts.map((host) => host.sh(list)));
    const all = [...(await this.instances(head)), ...(await this.instances('worker'))];
    return {
      open: open.flatMap((lines) => lines.split('\n')),
      given: all.flatMap(({ ip, ports }) => ports.map(({ port }) => `${ip}:${port}`)),
    };
  }

  /** Runs `disturb`, and waits until all three workers have started again and are ready. */
  async rejoinAfter(disturb: () => Promise<unknown>): Promise<void> {
    const lives = async () =>
      (await this.instances('worker'))
        .filter(({ ready }) => ready)
        .map(({ id, restarts }) => `${id} ${restarts}`);
    const before = await lives();
    await disturb();
    await until('the workers have started again', async () => {
      const now = await lives();
      return now.length === 3 && now.every((one) => !before.includes(one));
    });
  }

  async leavesNothing(): Promise<void> {
    await this.site.cli(`uninstall ${this.name}`);
    assert.doesNotMatch(await this.site.cli('secrets list'), /packages\//);
    const processes = "ls -l /proc/[0-9]*/exe 2>/dev/null | grep 'python\\|/ray/' || true";
    for (const host of this.site.agentHosts)
      await until(`no process is left on ${host.name}`, async () => (await host.sh(processes)) === '');
  }

  private submit(file: string): Promise<string> {
    return this.site.tepuiWithInput(file, `catalog run ${this.name} submit`);
  }
}
