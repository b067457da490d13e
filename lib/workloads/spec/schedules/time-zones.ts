// Validates and normalizes the names of time zones.
import { orElse } from '../../../base/primitives/index.js';

/** Zones of the IANA database that are named by an abbreviation, and the places whose rules they have. */
const ALIASES: ReadonlyMap<string, string> = new Map([
  ['CET', 'Europe/Brussels'],
  ['MET', 'Europe/Brussels'],
  ['EET', 'Europe/Athens'],
  ['WET', 'Europe/Lisbon'],
  ['EST5EDT', 'America/New_York'],
  ['CST6CDT', 'America/Chicago'],
  ['MST7MDT', 'America/Denver'],
  ['PST8PDT', 'America/Los_Angeles'],
  ['Z', 'UTC'],
  ['ZULU', 'UTC'],
  ['UCT', 'UTC'],
]);

/** Ambiguous or seasonal abbreviations, which are refused as time zones, each with the zone to suggest instead. */
const SUGGESTIONS: readonly (readonly [RegExp, string])[] = [
  [/^(?:CEST|MES?Z)$/i, 'Europe/Berlin'],
  [/^EEST$/i, 'Europe/Athens'],
  [/^BST$/i, 'Europe/London'],
  [/^E[SD]?T$/i, 'America/New_York'],
  [/^C[SD]?T$/i, 'America/Chicago'],
  [/^M[SD]?T$/i, 'America/Denver'],
  [/^P[SD]?T$/i, 'America/Los_Angeles'],
  [/^IST$/i, 'Asia/Kolkata'],
  [/^JST$/i, 'Asia/Tokyo'],
  [/^AE[SD]T$/i, 'Australia/Sydney'],
];

function resolve(timeZone: string): string | undefined {
  return orElse(undefined, () => new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone);
}

/** Replaces an alias with a name that every release knows: `CET` with `Europe/Brussels`, or `Japan` with `Asia/Tokyo`. */
export function normalizeTimeZone(written: string): string {
  const isCountry = /^[a-z]{4,20}$/i.test(written);
  return ALIASES.get(written.toUpperCase()) ?? (isCountry ? resolve(written) : undefined) ?? written;
}

const validZones = new Set(['utc']);

export function timeZoneFault(timeZone: string): string | null {
  if (validZones.has(timeZone.toLowerCase())) return null;
  // Check the name's form too, since Intl also accepts ambiguous abbreviations such as PST, and in some versions
  // offsets.
  if (/^([a-z]+\/[\w/+-]+|GMT)$/i.test(timeZone) && resolve(timeZone) !== undefined) {
    validZones.add(timeZone.toLowerCase());
    return null;
  }
  const example = SUGGESTIONS.find(([pattern]) => pattern.test(timeZone))?.[1] ?? 'Europe/Berlin';
  return `${JSON.stringify(timeZone)} is not a time zone; write a name such as ${example} or UTC`;
}

export function timeZoneDoubts(timeZone: string): string[] {
  const [, sign, hours] = /^Etc\/GMT([+-])([1-9]\d?)$/i.exec(timeZone) ?? [];
  if (hours === undefined) return [];
  return [
    `${timeZone} is UTC${sign === '+' ? '-' : '+'}${hours}: these names have the opposite sign. A name such as Europe/Berlin cannot be misread`,
  ];
}
