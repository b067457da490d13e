import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { shellLine } from '../../lib/base/index.js';
import { surroundings } from '../../lib/dev/launch.js';
import type { Host } from './inventory.js';

const LIMIT_MS = 30_000;

/**
 * Runs a script on the host and resolves with its output. The script goes through standard input, so it needs no
 * quoting for ssh. Ctrl-C does not reach it: a fault must not be left half injected or half undone.
 */
export async function runOn({ master, reach }: Host, script: string): Promise<string> {
  const child = spawn('/bin/sh', ['-c', `${reach.trim()} sh -s`], {
    detached: true,
    env: surroundings(process.env),
  });
  child.stdin.on('error', () => undefined);
  child.stdin.end(`set -e\n${script}\n`);
  const late = setTimeout(() => process.kill(-child.pid!, 'SIGKILL'), LIMIT_MS);
  const exited = once(child, 'exit').finally(() => clearTimeout(late));
  const [out, err] = await Promise.all([text(child.stdout), text(child.stderr), exited]);
  if (child.exitCode === 0) return out.trim();
  const how = child.exitCode === null ? `no answer in ${LIMIT_MS / 1000} s` : `exit ${child.exitCode}`;
  throw new Error(`\`${reach}\` for ${master} failed (${how})${err.trim() === '' ? '' : `: ${err.trim()}`}`);
}

/** A script that leaves a command running in a session of its own. */
export function inBackground(command: string): string {
  return `${shellLine(['setsid', 'sh', '-c', command])} </dev/null >/dev/null 2>&1 &`;
}

/**
 * Leaves a timer on the host that runs `undo` after so many seconds, whatever becomes of the harness. The returned
 * function runs it at once instead. Whoever renames the script runs it, so it runs once.
 */
export async function armUndo(host: Host, undo: string, seconds: number): Promise<() => Promise<void>> {
  const run = 'mv "$D/undo" "$D/running" && sh "$D/running"';
  const armed = await runOn(
    host,
    [
      'D=$(mktemp -d "${TMPDIR:-/tmp}/tepui-chaos-undo.XXXXXX"); export D',
      `printf '%s\\n' ${shellLine([undo])} >"$D/undo"`,
      inBackground(
        `n=${seconds}; while [ $n -gt 0 ] && [ -d "$D" ]; do sleep 1; n=$((n - 1)); done; ${run}; rm -rf "$D"`,
      ),
      'echo "$D"',
    ].join('\n'),
  );
  const directory = `D=${shellLine([armed.split('\n').at(-1)!])}`;
  const expired = '[ -e "$D/undo" ] || { echo the fault had expired already >&2; exit 1; }';
  return async () =>
    void (await runOn(host, [directory, expired, `${run} || exit 1`, 'rm -rf "$D"'].join('\n')));
}
