// Becomes the command of `tepui lock`, with all that `tepui lock` has inherited: launcher-main.js FD COMMAND… It first
// writes its pid to FD, so the command never runs unknown to the watchdog. Node's `spawn` would reset the signals, and a
// shell would change the variables.
import { closeSync, readFileSync, writeSync } from 'node:fs';
import { getSystemErrorMap } from 'node:util';
import koffi from 'koffi';
import { INHERITANCE_VARIABLE, hasSignal, parseInheritance, type Inheritance } from './inheritance.js';

const IS_LINUX = process.platform === 'linux';
const [SIG_DFL, SIG_IGN, LAST_SIGNAL, LINUX_SIG_SETMASK, F_SETFD] = [0, 1, 64, 2, 2];
const RLIMIT_NOFILE = IS_LINUX ? 7 : 8;
const LOCK_VARIABLES = ['TEPUI_LOCK_TOKEN', 'TEPUI_LOCK_CONTENDER'];

const libc = koffi.load(null);

function restoreSignals({ ignoredSignals, blockedSignals }: Inheritance): void {
  const signal = libc.func('intptr_t signal(int signal, intptr_t handler)');
  for (let number = 1; number <= LAST_SIGNAL; number++)
    signal(number, hasSignal(ignoredSignals, number) ? SIG_IGN : SIG_DFL);
  if (blockedSignals === 0n) return;
  const mask = new BigUint64Array(16).fill(blockedSignals, 0, 1);
  libc.func('int sigprocmask(int how, void *set, void *old)')(LINUX_SIG_SETMASK, mask, null);
}

function restoreFiles({ descriptors, openFiles }: Inheritance): void {
  const fcntl = libc.func('int fcntl(int fd, int command, ...)');
  for (const fd of descriptors) fcntl(fd, F_SETFD, 'int', 0);
  const limits = new BigUint64Array(2);
  if (
    openFiles === null ||
    libc.func('int getrlimit(int resource, void *limits)')(RLIMIT_NOFILE, limits) !== 0
  )
    return;
  limits[0] = openFiles;
  libc.func('int setrlimit(int resource, void *limits)')(RLIMIT_NOFILE, limits);
}

function restoreVariables({ environ }: Inheritance): void {
  delete process.env[INHERITANCE_VARIABLE];
  if (environ === null) return;
  const own = LOCK_VARIABLES.map((name) => Buffer.from(`${name}=${process.env[name]}\0`));
  libc.func('int clearenv()')();
  const putenv = libc.func('int putenv(void *variable)');
  // `putenv` keeps the pointer, so it gets a copy that is never freed.
  const strdup = libc.func('void *strdup(void *text)');
  for (const variable of [...cStrings(environ), ...own]) putenv(strdup(variable));
}

/** Node replaces the bytes of an argument that are not UTF-8, as in an old file name. Linux still has them. */
function originalWords(command: readonly string[]): Buffer[] {
  const isDamaged = IS_LINUX && command.some((word) => word.includes('\ufffd'));
  const given = isDamaged
    ? cStrings(readFileSync(`/proc/${process.ppid}/cmdline`)).slice(-command.length)
    : [];
  return command.map((word, i) =>
    given[i]?.toString() === `${word}\0` ? given[i] : Buffer.from(`${word}\0`),
  );
}

/** Splits after each NUL. */
function cStrings(bytes: Buffer): Buffer[] {
  const texts = bytes.toString('latin1').split('\0').slice(0, -1);
  return texts.map((text) => Buffer.from(`${text}\0`, 'latin1'));
}

const [watchdog, ...command] = process.argv.slice(2);
const inheritance = parseInheritance(process.env[INHERITANCE_VARIABLE]);
const words = originalWords(command);
const execvp = libc.func('int execvp(void *file, void **argv)');
restoreSignals(inheritance);
writeSync(Number(watchdog), `${process.pid}\n`);
closeSync(Number(watchdog));
restoreFiles(inheritance);
restoreVariables(inheritance);
execvp(words[0], [...words, null]);
const [code, description] = getSystemErrorMap().get(-koffi.errno()) ?? ['', 'cannot be executed'];
writeSync(2, `tepui: ${command[0]}: ${code === 'ENOENT' ? 'not found' : description}\n`);
process.exit(code === 'ENOENT' ? 127 : 126);
