import assert from 'node:assert/strict';
import fc from 'fast-check';
import { TepuiError, type ErrorCode } from '../../../../../lib/base/primitives/index.js';
import { cpuTimeMs } from '../../../../support/cost.js';

/** `PARSER_SEED` replays or varies a run, and `PARSER_RUNS` lengthens it. */
const PARAMETERS = {
  seed: Number(process.env['PARSER_SEED'] ?? 1),
  numRuns: Number(process.env['PARSER_RUNS'] ?? 400),
};

export function forAll<T>(inputs: fc.Arbitrary<T>, holds: (input: T) => void): void {
  fc.assert(fc.property(inputs, holds), PARAMETERS);
}

/** The result, or undefined after a refusal with one of `codes`. Any other error fails the test. */
export function parsedOrRefused<T>(codes: readonly ErrorCode[], parse: () => T): T | undefined {
  try {
    return parse();
  } catch (error) {
    if (error instanceof TepuiError && codes.includes(error.code) && error.message !== '') return undefined;
    throw error;
  }
}

/** Of processor time. A linear parser needs a tenth of it for a megabyte, and a quadratic one minutes. */
const STALL_MS = 2_000;

export function assertNoStall(what: string, codes: readonly ErrorCode[], parse: () => unknown): void {
  const ms = cpuTimeMs(() => void parsedOrRefused(codes, parse));
  assert.ok(ms < STALL_MS, `${what} took ${Math.round(ms)} ms of processor time`);
}

/** A valid input after a few edits: parts are deleted, repeated, or replaced by one of `pieces` or by any text. */
export function mutated(valid: fc.Arbitrary<string>, pieces: readonly string[]): fc.Arbitrary<string> {
  const edit = fc.record({
    at: fc.nat(),
    length: fc.nat(8),
    put: fc.oneof(fc.constantFrom('', ...pieces), fc.string({ unit: 'binary', maxLength: 3 }), fc.nat(40)),
  });
  return fc.tuple(valid, fc.array(edit, { minLength: 1, maxLength: 4 })).map(([original, edits]) =>
    edits.reduce((text, { at, length, put }) => {
      const from = at % (text.length + 1);
      const part = typeof put === 'string' ? put : text.slice(from, from + length).repeat(put);
      return text.slice(0, from) + part + text.slice(from + length);
    }, original),
  );
}

export const ANY_TEXT: fc.Arbitrary<string> = fc.oneof(fc.string(), fc.string({ unit: 'binary' }));
