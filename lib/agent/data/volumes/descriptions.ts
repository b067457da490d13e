import fs from 'node:fs';
import path from 'node:path';
import { orElse } from '../../../base/primitives/index.js';
import type { mesos } from '../../../protocol/wire/index.js';
import { directoriesIn } from '../../common/names.js';
import { withoutGate } from './gates.js';

/**
 * Stores each volume's Mesos resource in a file, since the trash needs its role, path and size after the masters have
 * forgotten the volume. The files are not synced, since the masters send them again at each registration.
 */
export class VolumeDescriptions {
  private readonly root: string;

  constructor(root: string) {
    this.root = root;
  }

  set(volume: string, resource: mesos.Resource): void {
    const [file, text] = [this.fileOf(volume), JSON.stringify(resource)];
    if (JSON.stringify(this.get(volume)) === text) return;
    fs.mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 });
    fs.writeFileSync(file, text);
  }

  /**
   * Returns the resource of the volume at this directory. Undefined if only masters of release 0.2.0 have known the
   * volume.
   */
  get(volume: string): mesos.Resource | undefined {
    return orElse(
      undefined,
      () => JSON.parse(fs.readFileSync(this.fileOf(volume), 'utf8')) as mesos.Resource,
    );
  }

  delete(volume: string): void {
    if (fs.existsSync(this.fileOf(volume))) fs.unlinkSync(this.fileOf(volume));
  }

  /** Returns the agent ids under which this host has had volumes, spelled as file names. */
  agentIds(): string[] {
    return directoriesIn(this.root).map((one) => path.basename(one));
  }

  private fileOf(volume: string): string {
    return path.join(this.root, ...withoutGate(volume).split(path.sep).slice(-2));
  }
}
