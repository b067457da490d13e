// Copies a new file to the other masters, so that it counts as stored only once a majority has synced it.
import { TepuiError } from '../../../base/primitives/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import { sendParts, type FileContent } from '../../../protocol/files/index.js';
import { peerFilesService } from '../../../protocol/wire/index.js';
import type { Arrival } from '../copies/arrivals.js';
import type { IncomingFile } from '../copies/disk.js';
import type { StorePeers } from '../copies/peers.js';

export class MajorityCopier {
  private readonly replica: Replica;
  private readonly peers: StorePeers;
  /** Maps each upload to the copies to other masters that began while it was still arriving, by master id. */
  private readonly early: WeakMap<FileContent, Map<string, Promise<unknown>>> = new WeakMap();

  constructor(replica: Replica, peers: StorePeers) {
    this.replica = replica;
    this.peers = peers;
  }

  /**
   * Passes each part on to the other masters as it arrives. That saves time, and lets the sender continue at another
   * master.
   */
  forward(arrival: Arrival): void {
    if (this.early.has(arrival)) return;
    const copies = this.peers
      .connected()
      .map((id) => [id, this.copyTo(id, arrival, arrival).catch(() => undefined)] as const);
    this.early.set(arrival, new Map(copies));
  }

  /**
   * Copies a file to all connected masters, and resolves once a majority of the voters has it; the other copies continue.
   * This master must have an intact copy.
   */
  copy(delivery: IncomingFile, content: FileContent): Promise<void> {
    const voters: readonly string[] = this.replica.status().group?.voters ?? [];
    const having = voters.filter((id) => id === this.replica.memberId);
    const failures: unknown[] = [];
    return new Promise((resolve, reject) => {
      const check = (): void => {
        if (2 * having.length > voters.length) resolve();
      };
      const copies = this.peers.connected().map(async (id) => {
        try {
          // Wait for a copy that began during the upload, and then send again, since that copy may have failed or ended
          // long ago.
          await this.early.get(content)?.get(id);
          await this.copyTo(id, delivery, content);
          if (voters.includes(id)) having.push(id);
          check();
        } catch (error) {
          failures.push(error);
        }
      });
      check();
      void Promise.all(copies).then(() => reject(noMajority(having.length, voters.length, failures)));
    });
  }

  private copyTo(id: string, { sha256, size, sender }: IncomingFile, content: FileContent): Promise<void> {
    return sendParts(content, (offset, data) =>
      this.peers.call(id, peerFilesService.methods.write, { sha256, size, team: sender ?? '', offset, data }),
    );
  }
}

function noMajority(having: number, voters: number, failures: readonly unknown[]): TepuiError {
  const full = failures.find((error) => error instanceof TepuiError && error.code === 'FILES_FULL');
  const why = failures.length > 0 ? String(failures[0]) : 'the others are not connected';
  return (
    (full as TepuiError | undefined) ??
    new TepuiError('UNREACHABLE', `only ${having} of ${voters} masters have stored the file: ${why}`)
  );
}
