// The MPI launcher, which runs inside a task: `main.js CREDENTIAL --serve`, or `main.js CREDENTIAL HOST COMMAND...`.
import fs from 'node:fs';
import type { Credential } from './channel.js';
import { launch } from './client.js';
import { serve } from './server.js';

/** The exit code for the launcher's own errors, as with `ssh`. */
const FAILED = 255;

const [file, ...args] = process.argv.slice(2);
try {
  const credential = JSON.parse(fs.readFileSync(file!, 'utf8')) as Credential;
  if ('launches' in credential) process.exit(await launch(credential.launches, args));
  if (args[0] !== '--serve') throw new Error('only rank 0 can start commands in other ranks');
  await serve(credential.serves);
} catch (error) {
  fs.writeSync(2, `tepui MPI launcher: ${(error as Error).message}\n`);
  process.exit(FAILED);
}
