/**
 * A script that runs a command in a shell with `pipefail`, which Debian's sh lacks. Without it, `pg_dump | gzip`
 * succeeds even if pg_dump fails.
 */
const WITH_PIPEFAIL = `for shell in /bin/sh bash; do
  if "$shell" -o pipefail -c : 2>/dev/null; then exec "$shell" -e -o pipefail -c "$0"; fi
done
echo "no shell here notices a failure inside a pipe; leave out the pipe, since restic compresses" >&2; exit 1`;

/** Returns the command line that runs a spec's `dump`, such that it fails if any of its commands does. */
export function dumpCommand(dump: string | readonly string[]): readonly string[] {
  if (typeof dump !== 'string') return dump;
  return /(?<!\|)\|(?!\|)/.test(dump) ? ['/bin/sh', '-c', WITH_PIPEFAIL, dump] : ['/bin/sh', '-ec', dump];
}
