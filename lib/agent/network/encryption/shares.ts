// The agents of one host share the tunnel, and so its key. The last one to leave removes both.
import fs from 'node:fs';
import path from 'node:path';
import { replaceFile } from '../../../cluster/pki/index.js';
import { toolOutput } from '../firewall/tools.js';

/** The directory that the host's agents share. A reboot removes it along with the tunnel. */
const RUN_DIR = '/run/tepui/wireguard';
const USERS_DIR = path.join(RUN_DIR, 'users');
const HOST_KEY = path.join(RUN_DIR, 'key');
const KEY_BYTES = 32;

/** One agent's claim on its host's WireGuard tunnel. Each claim is a file, and together they are a reference count. */
export class TunnelShare {
  private readonly file: string;
  private readonly keyFile: string;

  /** `keyFile` is the agent's own copy of the WireGuard key, which survives a reboot. */
  constructor(name: string, keyFile: string) {
    this.file = path.join(USERS_DIR, name);
    this.keyFile = keyFile;
  }

  get isHeld(): boolean {
    return fs.existsSync(this.file);
  }

  get isLast(): boolean {
    return this.others().length === 0;
  }

  /** Registers the agent as a user of the tunnel. Throws if the tunnel serves another cluster or address. */
  take(clusterId: string, address: string): void {
    const purpose = `${address} in cluster ${clusterId}`;
    fs.mkdirSync(path.dirname(RUN_DIR), { recursive: true, mode: 0o755 });
    fs.mkdirSync(USERS_DIR, { recursive: true, mode: 0o700 });
    const other = this.others()
      .map(textOf)
      .find((one) => one !== purpose);
    if (other !== undefined)
      throw new Error(
        `another agent uses the host's tunnel for ${other}; remove that agent, and reboot the host`,
      );
    if (textOf(this.file) !== purpose) replaceFile(this.file, purpose);
  }

  async privateKey(): Promise<string> {
    const key = keyIn(HOST_KEY) ?? keyIn(this.keyFile) ?? (await toolOutput('wg', ['genkey'])).trim();
    // If two agents start together, the later write wins, and the other agent follows at its next review.
    for (const file of [HOST_KEY, this.keyFile]) if (keyIn(file) !== key) replaceFile(file, key);
    return key;
  }

  release(): void {
    fs.rmSync(this.keyFile, { force: true });
    if (this.isHeld) fs.rmSync(this.isLast ? RUN_DIR : this.file, { recursive: true });
  }

  private others(): string[] {
    const names = fs.readdirSync(USERS_DIR).filter((name) => !name.startsWith('.'));
    return names.map((name) => path.join(USERS_DIR, name)).filter((file) => file !== this.file);
  }
}

function keyIn(file: string): string | undefined {
  const key = Buffer.from(textOf(file) ?? '', 'base64');
  return key.length === KEY_BYTES ? key.toString('base64') : undefined;
}

function textOf(file: string): string | undefined {
  return fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : undefined;
}
