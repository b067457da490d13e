import assert from 'node:assert/strict';
import fs from 'node:fs';
import koffi from 'koffi';
import { untilSuccess } from '../cluster/wait.js';
import { run } from '../software/run.js';

const SIZE = '40G';
const EXT4_IOC_SHUTDOWN = 0x8004587d;
const EXT4_GOING_FLAGS_NOLOGFLUSH = 2;
/** What has reached the loop device survives `fail`, so it need not reach the real disk too. */
const MOUNT_OPTIONS = 'loop,nobarrier,discard,noinit_itable';

/** A host's only disk: ext4 in a sparse file. */
export class Disk {
  readonly mountPoint: string;
  private readonly image: string;
  /** Of the mount's root, while the disk works. */
  private descriptor: number | null = null;

  constructor(mountPoint: string) {
    this.mountPoint = mountPoint;
    this.image = `${mountPoint}.img`;
  }

  async mount(): Promise<void> {
    if (!fs.existsSync(this.image)) {
      fs.mkdirSync(this.mountPoint, { recursive: true });
      await run('mkfs.ext4', '-q', '-m0', '-Elazy_journal_init=1', this.image, SIZE);
    }
    await run('mount', '-o', MOUNT_OPTIONS, this.image, this.mountPoint);
    const descriptor = fs.openSync(this.mountPoint, 'r');
    // On any other file system, `fail` would break the real host.
    assert.equal(fs.fstatSync(descriptor).dev, fs.statSync(await this.loopDevice()).rdev);
    this.descriptor = descriptor;
  }

  /** Drops all that was not synced. Until the next `mount`, reads and writes fail. */
  fail(): void {
    if (this.descriptor === null) return;
    const ioctl = koffi.load(null).func('int ioctl(int, unsigned long, uint32_t *)');
    assert.equal(ioctl(this.descriptor, EXT4_IOC_SHUTDOWN, [EXT4_GOING_FLAGS_NOLOGFLUSH]), 0);
    this.close();
  }

  /** The host's own mounts and loop devices release the disk some time after its last process has exited. */
  async unmount(): Promise<void> {
    this.close();
    await run('umount', '--lazy', '--no-canonicalize', this.mountPoint);
    await untilSuccess(`${this.image} is released`, 120_000, async () =>
      assert.equal(await this.loopDevice(), ''),
    );
  }

  async discard(): Promise<void> {
    await fs.promises.rm(this.image, { force: true });
  }

  private loopDevice(): Promise<string> {
    return run('losetup', '--noheadings', '--output=NAME', '--associated', this.image);
  }

  private close(): void {
    if (this.descriptor !== null) fs.closeSync(this.descriptor);
    this.descriptor = null;
  }
}
