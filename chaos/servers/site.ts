import { mkdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { weighBox } from '../hosts/box.js';
import { runTool } from '../software/cache.js';
import { SystemdHost } from './host.js';
import { copyInstallation } from './installation.js';
import { HOST_SCRIPT, SCRIPTS } from './root.js';

/** Servers on which Tepui is installed, and nothing is set up. It needs `runInBox` and `createBridge`. */
export class ProductionSite {
  readonly hosts: SystemdHost[] = [];
  /** Every host has this directory as /srv. */
  readonly shared: string;
  private readonly dir: string;
  private readonly root: string;
  private readonly layer: string;

  constructor(dir: string, root: string, count: number = 3) {
    this.dir = dir;
    this.root = root;
    this.shared = path.join(dir, 'srv');
    this.layer = path.join(dir, 'installed');
    while (this.hosts.length < count) this.addHost();
  }

  /** Without a Debian package, the hosts get a copy of the Tepui that runs this code. */
  async start(debianPackage?: string): Promise<void> {
    weighBox();
    mkdirSync(this.shared, { recursive: true });
    const packages = debianPackage === undefined ? [] : [debianPackage];
    if (debianPackage === undefined) copyInstallation(`${this.layer}/upper/opt/tepui`);
    runTool(
      'sh',
      [
        HOST_SCRIPT,
        this.root,
        this.layer,
        'sh',
        '-c',
        readFileSync(`${SCRIPTS}/install.sh`, 'utf8'),
        'install.sh',
        ...packages,
      ],
      {
        ...process.env,
        SHARED: packages.map((file) => path.dirname(file)).join(),
      },
    );
    await Promise.all(this.hosts.map((host) => host.boot()));
  }

  /** A host with a new name and address, which is still off. */
  addHost(): SystemdHost {
    const host = new SystemdHost(this.hosts.length + 1, this.dir, `${this.layer}/upper:${this.root}`);
    this.hosts.push(host);
    return host;
  }

  async stop(): Promise<void> {
    await Promise.all(this.hosts.map((host) => host.pullPlug()));
  }
}
