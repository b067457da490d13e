# shellcheck shell=sh
# Prints what the command of `tepui lock` must inherit, for lib/interfaces/cli/lock/inheritance.ts. Node changes all of it
# when it starts. bin/tepui sources this file in a subshell, so $$ is the process of `tepui lock`.
exec 2>/dev/null

# The signals come first, and with `exec`, because dash unblocks them as soon as it runs a program in any other way.
# Without /proc, only an ignored SIGHUP is detected.
(
  PATH=/usr/bin:/bin:$PATH
  exec grep -E '^Sig(Ign|Blk):' /proc/self/status
) || /bin/sh -c 'trap exit HUP; kill -HUP $$; echo SigIgn: 1'

# shellcheck disable=SC3045 # dash and bash have -S and -n.
echo "Files: $(ulimit -Sn)"

# A new shell has none of the descriptors that this one has opened for itself. Only a subshell of dash closes this file.
(exec /bin/sh -c 'for file in /dev/fd/*; do [ -e "$file" ] && echo "Fd: ${file##*/}"; done')

# The output becomes one variable, which may have at most 128 KiB.
tepui_environ=$(command -p base64 </proc/$$/environ) && [ ${#tepui_environ} -lt 120000 ] && echo "Environ: $tepui_environ"
