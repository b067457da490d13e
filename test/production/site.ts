import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { weighBox } from '../../chaos/hosts/box.js';
import { TOOLS } from '../../lib/setup/host/packages.js';
import { SUPPORT, rootWith } from '../deploy/support/tools.js';
import { runTool } from '../frameworks/install.js';
import { SCRIPTS, SystemdHost } from './host.js';

/** The layers of a Debian root with the tools that `init --host` asks for. The first call needs the package mirror. */
export function serverRoot(): string {
  return rootWith(...TOOLS.map(({ deb }) => deb), 'ca-certificates', 'wireguard-go', 'curl');
}

/** Servers on which the Debian package is installed, and nothing is set up. It needs `runInBox` and `createBridge`. */
export class ProductionSite {
  readonly hosts: readonly SystemdHost[];
  /** Every host has this directory as /srv. */
  readonly shared: string;
  private readonly root: string;
  private readonly layer: string;

  constructor(dir: string, root: string, count: number = 3) {
    this.root = root;
    this.shared = path.join(dir, 'srv');
    this.layer = path.join(dir, 'installed');
    this.hosts = Array.from(
      { length: count },
      (_, i) => new SystemdHost(i + 1, dir, `${this.layer}/upper:${root}`),
    );
  }

  async start(debianPackage: string): Promise<void> {
    weighBox();
    mkdirSync(this.shared, { recursive: true });
    const install = ['sh', path.join(SCRIPTS, 'install.sh'), debianPackage];
    runTool('sh', [path.join(SUPPORT, 'host.sh'), this.root, this.layer, ...install], {
      ...process.env,
      SHARED: `${SCRIPTS} ${path.dirname(debianPackage)}`,
    });
    await Promise.all(this.hosts.map((host) => host.boot()));
  }

  async stop(): Promise<void> {
    await Promise.all(this.hosts.map((host) => host.pullPlug()));
  }
}
