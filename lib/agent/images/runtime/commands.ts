import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { toolPath } from '../../../tools/index.js';
import type { Command, SpawnOrder } from '../../holder/port.js';
import type { BundleRecord } from './bundle.js';

/** These run as root on the host, so they get none of a framework's variables. */

export function startCommand(bundle: string): Command {
  const { argv, env } = nodeCommand('./start-main.js', bundle);
  // A shell enters cgroups at a fraction of the cost of the supervisor's helper.
  return { file: '/bin/sh', argv: ['sh', '-c', 'exec "$@"', 'sh', ...argv], env };
}

export function removeCommand(bundle: string): Command {
  return nodeCommand('./remove-main.js', bundle);
}

/** A runtime cannot pass SIGKILL on. This waits for its end, and then kills its process if that is still in the container. */
const WATCH = `
tail -s 0.2 --pid="$1" -f /dev/null
read -r pid < "$BUNDLE/exec-$1"
read -r init < "$BUNDLE/pid"
rm -f "$BUNDLE/exec-$1"
[ "/proc/$pid/ns/mnt" -ef "/proc/$init/ns/mnt" ] && kill -KILL "-$pid"`;

/** The task counts as running a moment before the runtime has written the pid file. */
const EXEC = `
until [ -e "$BUNDLE/pid" ] || [ ! -d "$BUNDLE" ]; do sleep 0.1; done
if [ -t 0 ]; then terminal=true; else terminal=false; fi
setsid -f sh -c "$WATCH" sh $$ < /dev/null > /dev/null 2>&1
exec "$@" --pid-file="$BUNDLE/exec-$$" --process=/dev/fd/3 "$ID" 3<<END
{"terminal":$terminal,$FIELDS
END`;

/** `processJson` reaches the runtime through a pipe, since all users of the host could read it in an argument. */
export function execCommand(bundle: string, { runtime, id }: BundleRecord, processJson: string): Command {
  return {
    file: '/bin/sh',
    argv: ['sh', '-c', EXEC, 'sh', ...runtime, 'exec'],
    env: { ...runtimeEnv(), BUNDLE: bundle, ID: id, WATCH, FIELDS: processJson.slice(1) },
  };
}

/** How to call the runtime so that the container stays below the cgroups that have its limits. */
export function runtimeCall(
  file: string,
  bundle: string,
  { cgroups = [] }: SpawnOrder,
): Pick<BundleRecord, 'runtime' | 'runOptions'> {
  const root = `--root=${path.join(bundle, 'state')}`;
  // Without --keep, runc removes its cgroup before the supervisor has read the OOM kills in it.
  if (path.basename(file) === 'runc') return { runtime: [file, root], runOptions: ['--keep'] };
  // crun takes a relative cgroup path from the root of the hierarchy.
  return {
    runtime: [file, root, ...(cgroups.length > 0 ? ['--cgroup-manager=disabled'] : [])],
    runOptions: [],
  };
}

/** Go preempts goroutines with SIGURG, which runc 1.1 would pass on to the container. */
function runtimeEnv(): Record<string, string> {
  return { PATH: toolPath(), GODEBUG: 'asyncpreemptoff=1' };
}

function nodeCommand(script: string, bundle: string): Command {
  const main = fileURLToPath(new URL(script, import.meta.url));
  return {
    file: process.execPath,
    argv: [process.execPath, '--v8-pool-size=1', main, bundle],
    env: runtimeEnv(),
  };
}
