import { readFileSync, writeFileSync } from 'node:fs';

const FILE = new URL('../../../test/conformance/mesos-1.11.json', import.meta.url);

/** What Mesos 1.11.0 answered, by the title of the script. */
export type Recording = Record<string, readonly string[]>;

export function readRecording(): Recording {
  return JSON.parse(readFileSync(FILE, 'utf8')) as Recording;
}

export function writeRecording(recording: Recording): void {
  writeFileSync(FILE, `${JSON.stringify(recording, null, 2)}\n`);
}
