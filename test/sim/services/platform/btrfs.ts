// Stands in for btrfs and its loop files. The disk of a broken host is full.
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { isDeepStrictEqual } from 'node:util';
import { MOUNT } from '../../../../lib/agent/data/copies/store/layout.js';
import type { StreamProcess } from '../../../../lib/agent/data/copies/stream/process.js';
import { between } from '../../../../lib/base/primitives/index.js';
import { copy, find, get, mkdir, put, rm, type Tree } from './files.js';
import { setTimeout as pause, thisBoot } from './kernel.js';

export { rm as removeSubvolume } from './files.js';

export const MEGABYTE: number = 2 ** 20;
const LONGEST_MS = { snapshot: 200, increment: 300, wholeStream: 6_000 } as const;

function work(kind: keyof typeof LONGEST_MS): Promise<void> {
  return pause(between(thisBoot().random, 1, LONGEST_MS[kind]));
}

export function findCopiesObstacle(): string {
  return '';
}

export async function btrfs(
  _noun: 'subvolume',
  verb: 'create' | 'snapshot',
  ...args: string[]
): Promise<void> {
  if (verb === 'create') mkdir(args[0]!);
  else copy(args.at(-2)!, args.at(-1)!);
  await work('snapshot');
}

export function hasChanged(subvolume: string, snapshot: string): boolean {
  return !isDeepStrictEqual(get(subvolume), get(snapshot));
}

export function hasNestedSubvolume(): boolean {
  return false;
}

export function isReceivedSnapshot(directory: string): boolean {
  return find(directory) !== undefined;
}

export function startBtrfs(verb: 'send' | 'receive', args: readonly string[]): StreamProcess {
  const pipe = new PassThrough();
  const run = async (): Promise<null> => {
    if (verb === 'receive') put(`${args.at(-1)}/data`, JSON.parse(await text(pipe)) as Tree);
    else {
      pipe.write(JSON.stringify(get(args.at(-1)!)));
      await work(args.includes('-p') ? 'increment' : 'wholeStream');
    }
    return null;
  };
  return { input: pipe, output: pipe, failure: run().catch(String), stop: async () => {} };
}

export class SetDisk {
  readonly mount: string;
  isMounted: boolean = false;

  constructor(directory: string) {
    this.mount = `${directory}/${MOUNT}`;
  }

  get exists(): boolean {
    return find(this.mount) !== undefined;
  }

  async create(): Promise<void> {
    await this.makeSpace();
    mkdir(this.mount);
  }

  open(): void {
    this.isMounted = this.exists;
  }

  async makeSpace(): Promise<void> {
    if (thisBoot().host.isBroken) throw new Error("the agent's disk is too full");
  }

  destroy(): void {
    this.isMounted = false;
    rm(this.mount);
  }
}
