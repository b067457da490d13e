import type { Change, Source } from './layout.js';
import { Merge } from './merge.js';
import { HEAD_BYTES, PackWriter, nameEnd, type Pack } from './pack.js';
import { ahead } from './scan.js';
import { readPacks } from './segment-reading.js';
import { Segment } from './segment.js';

export interface Packing {
  /** A pack ends with the item that makes it this large. */
  readonly packBytes: number;
  /** Gives the loop a turn. */
  readonly pause: () => Promise<void>;
}

export const PACK_BYTES: number = 128 << 10;

/** Of items that are sorted or merged before the loop is given a turn: about 2 ms. */
const TURN_BYTES = 256 << 10;
/** Segments that the database reads while one is folded. */
const READ_AHEAD = 2;
/**
 * Bytes of bases that a batch folds for each byte of debt that it brings. One would just keep up. Without a limit, changes
 * that are spread evenly would make all segments due together, and one batch of the whole state.
 */
const FOLD_FACTOR = 1.5;

/** Works changes into segments, a few milliseconds at a time. It reads the database, and writes nothing. */
export class Packer {
  private readonly source: Source;
  private readonly packing: Packing;
  /** Empty between steps. */
  private readonly writer: PackWriter = new PackWriter();
  private turnBytes = 0;

  constructor(source: Source, packing: Packing) {
    this.source = source;
    this.packing = packing;
  }

  /** The segments as they are with these changes, in their fresh packs. The same list if none was folded. */
  async change(segments: readonly Segment[], changes: Iterable<Change>): Promise<readonly Segment[]> {
    const debtBefore = debtOf(segments);
    await this.deal(new Merge(await this.sort(changes)), segments);
    const due = mostUrgent(segments, FOLD_FACTOR * (debtOf(segments) - debtBefore));
    return due.size === 0 ? segments : this.fold(segments, due);
  }

  private async sort(changes: Iterable<Change>): Promise<Pack[]> {
    const { writer, packing } = this;
    const runs: Pack[] = [];
    for (const change of changes) {
      writer.add(change);
      if (writer.sizeBytes < 2 * packing.packBytes) continue;
      runs.push(writer.takeSorted());
      await packing.pause();
    }
    return writer.sizeBytes === 0 ? runs : [...runs, writer.takeSorted()];
  }

  /** Gives each segment the changes of its names. */
  private async deal(changes: Merge, segments: readonly Segment[]): Promise<void> {
    const { writer, packing } = this;
    let at = 0;
    for (let more = changes.next(); more;) {
      while (!isBefore(changes, segments[at + 1])) at++;
      do {
        writer.copy(changes.words, changes.start, changes.end);
        more = changes.next();
      } while (more && writer.sizeBytes < packing.packBytes && isBefore(changes, segments[at + 1]));
      const { sizeBytes } = writer;
      segments[at]!.add(writer.take());
      if (this.turnIsOver(sizeBytes)) await packing.pause();
    }
  }

  /** New segments in place of those that are due. One that is left with too little takes in the next, due or not. */
  private async fold(segments: readonly Segment[], due: ReadonlySet<Segment>): Promise<Segment[]> {
    const packsOf = this.reader(segments.filter((segment) => due.has(segment)));
    const folded: Segment[] = [];
    for (let at = 0; at < segments.length;) {
      const segment = segments[at++]!;
      if (!due.has(segment)) {
        folded.push(segment);
        continue;
      }
      let bases = await this.rewrite(await packsOf(segment));
      while (bases.length === 0 && this.hasLittle && at < segments.length)
        bases = await this.rewrite(await packsOf(segments[at++]!));
      for (const one of this.segmentsOf(segment.first, bases)) folded.push(one);
    }
    return folded;
  }

  /** Tells all packs of a segment, which is of no use afterwards. Those of `expected` are read ahead, in that order. */
  private reader(expected: Segment[]): (segment: Segment) => Promise<Pack[]> {
    const readings = new Map<Segment, Promise<Pack[]>>();
    return async (segment) => {
      for (const next of expected.splice(0, READ_AHEAD + 1 - readings.size))
        readings.set(next, ahead(readPacks(this.source, next)));
      const stored = await (readings.get(segment) ?? readPacks(this.source, segment));
      readings.delete(segment);
      return [...stored, ...segment.fresh.splice(0)];
    };
  }

  /** The records that these packs come to, in full packs. The rest stays in the writer. */
  private async rewrite(packs: readonly Pack[]): Promise<Pack[]> {
    const { writer, packing } = this;
    const full: Pack[] = [];
    for (const merge = new Merge(packs); merge.next();) {
      if (!merge.deleted) writer.copy(merge.words, merge.start, merge.end);
      if (writer.sizeBytes >= packing.packBytes) full.push(writer.take());
      if (this.turnIsOver(merge.end - merge.start)) await packing.pause();
    }
    return full;
  }

  /** One for each base, and for what is left in the writer unless that is too little: then the last one gets it. */
  private segmentsOf(first: Uint8Array, bases: Pack[]): Segment[] {
    const { writer } = this;
    if (writer.sizeBytes > 0 && (bases.length === 0 || !this.hasLittle)) bases.push(writer.take());
    const segments = bases.map((base, i) => Segment.begun(i === 0 ? first : firstName(base), base));
    if (writer.sizeBytes > 0) segments.at(-1)!.add(writer.take());
    return segments;
  }

  /** Whether the writer holds too little for a segment. */
  private get hasLittle(): boolean {
    return this.writer.sizeBytes < this.packing.packBytes / 4;
  }

  private turnIsOver(doneBytes: number): boolean {
    this.turnBytes += doneBytes;
    if (this.turnBytes < TURN_BYTES) return false;
    this.turnBytes = 0;
    return true;
  }
}

function debtOf(segments: readonly Segment[]): number {
  return segments.reduce((sum, { debtBytes }) => sum + debtBytes, 0);
}

/** Of those that are due, as many as have bases of about `budgetBytes`. */
function mostUrgent(segments: readonly Segment[], budgetBytes: number): Set<Segment> {
  const chosen = new Set<Segment>();
  for (const segment of segments
    .filter(({ urgency }) => urgency >= 1)
    .sort((a, b) => b.urgency - a.urgency)) {
    chosen.add(segment);
    budgetBytes -= segment.baseBytes;
    if (budgetBytes <= 0) break;
  }
  return chosen;
}

function isBefore(item: Merge, segment: Segment | undefined): boolean {
  return segment === undefined || item.compareName(segment.firstWords, 0, segment.first.length) < 0;
}

/** A copy. */
function firstName({ bytes, words, starts }: Pack): Uint8Array {
  return bytes.slice(starts[0]! + HEAD_BYTES, nameEnd(words, starts[0]!));
}
