import { readFileSync } from 'node:fs';

const FILE = new URL('../../../test/unit/protocol/wire/golden/removed.txt', import.meta.url);

/** The methods and fields that the schemas once had, as their lines of `golden/numbers.txt`. */
export const REMOVED_FROM_WIRE: readonly string[] = readFileSync(FILE, 'utf8').trimEnd().split('\n');

/** Returns the findings of `buf breaking` that these removals explain, as the ends of its lines. */
export function expectedBufFindings(): string[] {
  return REMOVED_FROM_WIRE.flatMap((line) => {
    const [, service, method] = /^\/\S+\.(\w+)\/(\w+) /.exec(line) ?? [];
    if (method !== undefined) return `RPC "${method}" on service "${service}" was deleted.`;
    const [, message = '', name, number] = /^[a-z\d.]+\.(\S+) (\S+) = (\d+)/.exec(line)!;
    return [
      `message "${message}" was deleted from file.`,
      `field "${number}" with name "${name}" on message "${message.split('.').at(-1)}" was deleted.`,
    ];
  });
}
