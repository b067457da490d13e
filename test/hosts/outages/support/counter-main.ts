// A stateful service. A POST appends its body to the journal in the volume, and is answered with the number of entries.
// The directory $SHARED is the same on all hosts, so its lock also finds a second writer that has a copy of the volume.
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { createServer } from 'node:http';
import path from 'node:path';
import { text } from 'node:stream/consumers';

const JOURNAL = 'data/journal';
const STOP_MS = 3000;
const shared = (name: string): string => path.join(process.env['SHARED']!, name);
const note = (event: string): void =>
  fs.appendFileSync(shared('writers'), `${event} ${process.env['TEPUI_TASK_ID']}\n`);

// The lock belongs to the open file, so it lasts until this process is gone.
const lock = fs.openSync(shared('lock'), 'a');
if (spawnSync('flock', ['--nonblock', '3'], { stdio: ['ignore', 'ignore', 'inherit', lock] }).status !== 0) {
  note('second-writer');
  process.exit(1);
}
note('start');

const journal = fs.openSync(JOURNAL, 'a');
let count = fs.readFileSync(JOURNAL, 'utf8').split('\n').length - 1;

/** Appends an entry to the journal and syncs it. Returns false if the disk is full. */
function append(entry: string): boolean {
  const { size } = fs.fstatSync(journal);
  try {
    fs.appendFileSync(journal, `${entry}\n`);
    fs.fsyncSync(journal);
  } catch {
    fs.ftruncateSync(journal, size);
    return false;
  }
  count++;
  return true;
}

createServer((request, response) => {
  if (request.url === '/counter/journal') return void response.end(fs.readFileSync(JOURNAL));
  if (request.method !== 'POST') return void response.end(String(process.pid));
  text(request).then(
    (entry) => (append(entry) ? response.end(String(count)) : response.writeHead(507).end()),
    () => response.destroy(),
  );
}).listen(Number(process.env['PORT_HTTP']));

// After SIGTERM, the service goes on writing for some seconds, and then for as long as the file `hold` exists.
process.once('SIGTERM', () => {
  process.on('SIGTERM', () => undefined);
  note('stopping');
  setInterval(() => {
    append('stopping');
    if (!fs.existsSync(shared('hold'))) process.exit(0);
  }, STOP_MS);
});
