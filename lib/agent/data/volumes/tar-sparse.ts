// Reads and writes the hole maps of sparse files in tar: GNU's version 1.0 in POSIX archives, and type S in GNU's.
import type { Extent } from '../../common/confined/index.js';
import { BLOCK, padding, type TarInput } from './tar-input.js';

const MAX_EXTENTS = 250_000;
const MAX_DIGITS = 20;
const NUMBER_BYTES = 12;
const DAMAGED = 'has a damaged map of its holes';
const TOO_MANY = `has more than ${MAX_EXTENTS} holes; make the archive without --sparse`;

type Fault = (text: string) => Error;

interface SparseFile {
  readonly size: number;
  readonly extents: readonly Extent[];
}

export function extentBytes(extents: readonly Extent[]): number {
  return extents.reduce((sum, { length }) => sum + length, 0);
}

export function sparseRecords(path: string, size: number): [key: string, value: string][] {
  return [
    ['GNU.sparse.major', '1'],
    ['GNU.sparse.minor', '0'],
    ['GNU.sparse.name', path],
    ['GNU.sparse.realsize', String(size)],
  ];
}

/** Encodes the map that precedes a sparse file's data. GNU tar takes the file's size from a last, empty extent. */
export function encodeMap({ size, extents }: SparseFile): Buffer {
  const lines = extents.map(({ offset, length }) => `${offset}\n${length}\n`);
  const text = `${extents.length + 1}\n${lines.join('')}${size}\n0\n`;
  return Buffer.concat([Buffer.from(text), padding(text.length)]);
}

/**
 * Reads the map of a sparse file in a POSIX archive. `storedBytes` is the size in the entry's header, which includes
 * the map.
 */
export async function readPosixMap(
  input: TarInput,
  records: ReadonlyMap<string, string>,
  storedBytes: number,
  fault: Fault,
): Promise<SparseFile> {
  if (records.get('GNU.sparse.major') !== '1')
    throw fault('is in an unsupported format for sparse files; make the archive with --sparse-version=1.0');
  const numbers: number[] = [];
  const end = input.offset + storedBytes;
  for (let rest = ''; numbers.length <= 2 * (numbers[0] ?? 0);) {
    if (input.offset + BLOCK > end || rest.length > MAX_DIGITS) throw fault(DAMAGED);
    const lines = (rest + (await input.text(BLOCK))).split('\n');
    rest = lines.pop()!;
    if (!lines.every((line) => /^\d+$/.test(line))) throw fault(DAMAGED);
    numbers.push(...lines.map(Number));
    if ((numbers[0] ?? 0) > MAX_EXTENTS) throw fault(TOO_MANY);
  }
  return checkedMap(numbers.slice(1), Number(records.get('GNU.sparse.realsize')), end - input.offset, fault);
}

/**
 * Reads the map of a sparse file in a GNU archive. The header has four extents, and each further block 21. The byte
 * after them says whether a block follows.
 */
export async function readGnuMap(
  input: TarInput,
  header: Buffer,
  storedBytes: number,
  fault: Fault,
): Promise<SparseFile> {
  const numbers: number[] = [];
  for (let table = header.subarray(386, 483); ; table = (await input.exactly(BLOCK)).subarray(0, 505)) {
    for (let at = 0; at < table.length - 1 && table[at] !== 0; at += NUMBER_BYTES)
      numbers.push(numberAt(table, at));
    if (numbers.length > 2 * MAX_EXTENTS) throw fault(TOO_MANY);
    if (table.at(-1) === 0) return checkedMap(numbers, numberAt(header, 483), storedBytes, fault);
  }
}

/** Reads a number field, which is octal, or in base 256 from 8 GiB on. */
function numberAt(bytes: Buffer, at: number): number {
  const field = bytes.subarray(at, at + NUMBER_BYTES);
  return field[0] === 0x80
    ? Number(`0x${field.toString('hex', 1)}`)
    : Number.parseInt(field.toString('latin1'), 8);
}

/** Validates a map and returns its extents. `numbers` has an offset and a length for each extent. */
function checkedMap(numbers: readonly number[], size: number, dataBytes: number, fault: Fault): SparseFile {
  const extents: Extent[] = [];
  let end = 0;
  for (let i = 0; i < numbers.length; i += 2) {
    const [offset, length] = [numbers[i]!, numbers[i + 1] ?? NaN];
    if (!(offset >= end && length >= 0)) throw fault(DAMAGED);
    if (length > 0) extents.push({ offset, length });
    end = offset + length;
  }
  if (!Number.isSafeInteger(size) || end > size || extentBytes(extents) !== dataBytes) throw fault(DAMAGED);
  return { size, extents };
}

export async function* readExtents(input: TarInput, extents: readonly Extent[]): AsyncGenerator<Buffer> {
  for (const { length } of extents) yield* input.parts(length);
}
