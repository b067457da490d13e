import { readFileSync, rmSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import path from 'node:path';
import { z } from 'zod';
import type { Logger } from '../../base/primitives/index.js';
import { replaceFile } from '../../cluster/pki/index.js';
import type { Replica } from '../../consensus/replica/index.js';
import type { MasterConfig } from './config/master-config.js';

type Addresses = MasterConfig['members'];

const fileIn = (keysDir: string): string => path.join(keysDir, 'peers.json');

/** The files that may hold the addresses, in order of preference. None is in the data directory. */
function filesOf({ tls, keysDir, dataDir, join }: MasterConfig): string[] {
  const data = path.resolve(dataDir);
  const isManaged = tls?.managed === true && keysDir !== undefined;
  if (isManaged && !`${path.resolve(keysDir)}${path.sep}`.startsWith(data + path.sep))
    return [fileIn(keysDir)];
  if (join !== undefined) return [];
  const stateHome = process.env['XDG_STATE_HOME'] || path.join(homedir(), '.local', 'state');
  return [`${data}.peers.json`, path.join(stateHome, 'tepui', `${encodeURIComponent(data)}.peers.json`)];
}

/**
 * Keeps the addresses of the masters that `members` does not list, outside the data directory. A founder then does not
 * form a second cluster after the loss of that directory. A master of `tepui join` keeps them because the masters that
 * it joined through may all have left by then.
 */
export class KnownPeers {
  private readonly config: MasterConfig;
  private readonly logger: Logger;
  private readonly files: readonly string[];
  private peers: Addresses;

  constructor(config: MasterConfig, logger: Logger) {
    this.config = config;
    this.logger = logger;
    this.files = filesOf(config);
    this.peers = this.files.map(readPeers).find((peers) => peers !== null) ?? {};
  }

  /** The masters to ask for the cluster, including this one. */
  founders(hasData: boolean): Addresses {
    const ids = Object.keys(this.peers);
    if (hasData || ids.length === 0 || this.config.join !== undefined) return this.config.members;
    const file = this.files.find((one) => readPeers(one) !== null);
    this.logger.warn(
      {},
      `the data directory is new, so this master rejoins ${ids.join(', ')}; to form a new cluster instead, delete ${file} and restart`,
    );
    return { ...this.peers, ...this.config.members };
  }

  /** The addresses through which a master that joined finds the cluster again. */
  contacts(): string[] {
    return [...new Set([...(this.config.join?.masters ?? []), ...Object.values(this.peers)])];
  }

  remember({ group, members }: ReturnType<Replica['status']>): void {
    const ids = [...(group?.voters ?? []), ...(group?.learners ?? [])];
    if (this.files.length === 0 || ids.length === 0) return;
    const peers: Record<string, string> = {};
    for (const id of ids.toSorted()) {
      const address = members.find((one) => one.id === id)?.hello?.listeners.peer ?? this.peers[id];
      const isListed = this.config.join === undefined && Object.hasOwn(this.config.members, id);
      if (id !== this.config.id && !isListed && address !== undefined) peers[id] = address;
    }
    if (JSON.stringify(peers) === JSON.stringify(this.peers)) return;
    this.peers = peers;
    const faults: string[] = [];
    for (const file of this.files) {
      try {
        return replaceFile(file, JSON.stringify(peers));
      } catch (error) {
        faults.push((error as Error).message);
      }
    }
    this.logger.warn(
      {},
      `cannot save the other masters' addresses (${faults.join('; ')}): list all masters under \`members\`, or this one may form a second cluster after the loss of its data directory`,
    );
  }
}

export function forgetPeers(keysDir: string): void {
  rmSync(fileIn(keysDir), { force: true });
}

/** Null if the file is missing or invalid, or if another user could have put it there. */
function readPeers(file: string): Addresses | null {
  try {
    const { uid } = statSync(file);
    if (![0, process.getuid?.() ?? uid, statSync(path.dirname(file)).uid].includes(uid)) return null;
    return z.record(z.string(), z.string()).parse(JSON.parse(readFileSync(file, 'utf8')));
  } catch {
    return null;
  }
}
