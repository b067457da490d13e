# shellcheck shell=bash
# What .ci/run and .ci/nightly share: a bare PATH, steps that count their results, and the steps that both run.
export CI=true

passed=0
failed=0
scratch=$(mktemp -d)
# Tasks that run as other users look for their tools in here too.
chmod 755 "$scratch"
trap 'rm -rf "$scratch"' EXIT
log="$scratch/step.log"
export TEST_REPORT="$scratch/tests.jsonl"

# A step that takes longer, or passes the deadline, fails with what it has printed. The next step still runs.
step_limit_seconds=1800
# In terms of $SECONDS.
deadline=
# A file that keeps the whole output of every step.
logs=/dev/null

# The major version of the newest long-term release of Node.
node_lts=26

# Steps see only Node, npm, git and basic tools, so that a compiler or Python on this host cannot hide a dependency.
# A step that needs more starts with "${whole_path[@]}".
whole_path=(env "PATH=$PATH")
tools="$scratch/bin"
mkdir -p "$tools"
for tool in node npm npx git; do
  found=$(command -v "$tool") && ln -s "$found" "$tools/$tool"
done
for directory in /bin /usr/bin; do
  for tool in sh bash env cat cp mv rm ln ls mkdir mktemp rmdir sed awk grep egrep fgrep sort uniq head tail tr cut wc \
    find xargs tar gzip date sleep kill ps uname dirname basename readlink chmod chown touch tee test expr id seq nice \
    timeout setsid diff cmp od echo printf true false stat df du hostname which mkfifo stty nohup flock; do
    [ -x "$directory/$tool" ] && [ ! -e "$tools/$tool" ] && ln -s "$directory/$tool" "$tools/$tool"
  done
done
export PATH="$tools"

limited() {
  local seconds=${deadline:+$((deadline > SECONDS ? deadline - SECONDS : 1))} status=0
  timeout --kill-after=20 "${seconds:-$step_limit_seconds}" "$@" >"$log" 2>&1 </dev/null || status=$?
  [ "$status" -eq 124 ] && echo 'Stopped at the time limit.' >>"$log"
  cat "$log" >>"$logs"
  return "$status"
}

# record_time NAME BEGUN: for the table that `print_times` prints.
record_time() {
  printf '%3d:%02d  %s\n' $(((SECONDS - $2) / 60)) $(((SECONDS - $2) % 60)) "$1" >>"$scratch/times"
}

print_times() {
  echo '== minutes and seconds of each step'
  record_time 'in all' 0
  cat "$scratch/times"
}

# step NAME COMMAND…: counts as one pass or one failure.
step() {
  local name=$1 begun=$SECONDS status=0
  shift
  echo "== $name"
  limited "$@" || status=$?
  record_time "$name" "$begun"
  if [ "$status" -eq 0 ]; then
    passed=$((passed + 1))
    tail -n 4 "$log"
    echo "== $name: ok after $((SECONDS - begun)) s"
  else
    failed=$((failed + 1))
    tail -n 80 "$log"
    echo "== $name: FAILED after $((SECONDS - begun)) s"
    return 1
  fi
}

# tests NAME COMMAND…: adds the counts of the tests that the command records in TEST_REPORT, those of nested suites too.
# A run in which no test passes is a failure.
tests() {
  local name=$1 begun=$SECONDS status=0 earlier good bad pending
  shift
  echo "== $name"
  touch "$TEST_REPORT"
  earlier=$(wc -l <"$TEST_REPORT")
  limited "$@" || status=$?
  record_time "$name" "$begun"
  tail -n "+$((earlier + 1))" "$TEST_REPORT" >"$scratch/step.jsonl"
  good=$(grep -c '"skipped":false,"failed":false' "$scratch/step.jsonl")
  bad=$(grep -c '"failed":true' "$scratch/step.jsonl")
  pending=$(grep -c '"skipped":true' "$scratch/step.jsonl")
  passed=$((passed + good))
  failed=$((failed + bad))
  if [ "$status" -ne 0 ] || [ "$good" -eq 0 ]; then
    [ "$bad" -eq 0 ] && failed=$((failed + 1))
    tail -n 200 "$log"
  fi
  echo "== $name: $good passed, $bad failed, $pending skipped, exit $status, $((SECONDS - begun)) s"
}

# host_step NAME COMMAND…: a step that may use everything on the host.
host_step() {
  step "$1" "${whole_path[@]}" "${@:2}"
}

# host_tests NAME COMMAND…: tests that may use everything on the host.
host_tests() {
  tests "$1" "${whole_path[@]}" "${@:2}"
}

# idle_step NAME COMMAND…: a step that gets only the processor time that nothing else wants, until `end_idle_priority`. It must
# have no timeouts, and hold no lock. Linux may share the processors between sessions first, so its session gets the lowest weight too.
idle_step() {
  local step_limit_seconds=$((3 * step_limit_seconds))
  if [ -e "$scratch/idle.ended" ]; then
    step "$@"
  else
    step "$1" setsid --wait sh -c 'echo $$ >"$0"; echo 19 >/proc/self/autogroup; exec /usr/bin/chrt --idle 0 "$@"' \
      "$scratch/idle.session" "${@:2}"
    rm -f "$scratch/idle.session"
  fi
}

# Gives the running and the later idle steps normal priority. Other work on a shared host could otherwise starve them.
end_idle_priority() {
  local session pid
  touch "$scratch/idle.ended"
  read -r session <"$scratch/idle.session" || return 0
  echo 0 >"/proc/$session/autogroup"
  for pid in $(ps -o pid= -s "$session"); do /usr/bin/chrt --all-tasks --other --pid 0 "$pid"; done
} 2>/dev/null

# side_by_side A B: runs two functions of steps at once, and prints the output of B last. Only A may call `tests`, which counts
# the new lines of the one report.
side_by_side() {
  local counts="$scratch/$2.counts" output="$scratch/$2.out" more_passed=0 more_failed=1 pid
  rm -f "$counts"
  background_steps "$2" "$counts" >"$output" &
  pid=$!
  "$1"
  wait "$pid"
  cat "$output"
  [ -s "$counts" ] && read -r more_passed more_failed <"$counts"
  passed=$((passed + more_passed))
  failed=$((failed + more_failed))
}

# background_steps FUNCTION FILE: runs steps with a log of their own, and writes their counts to the file.
background_steps() {
  local log="$scratch/$1.log" passed=0 failed=0
  "$1"
  echo "$passed $failed" >"$2"
}

# in_a_clone NAME COMMAND…: a step in a fresh clone of HEAD.
in_a_clone() {
  step "$1" sh -c 'rm -rf "$0" && git clone -q . "$0" && cd "$0" && exec "$@"' "$scratch/clone" "${@:2}"
}

install_node() {
  [ -x "$scratch/node-$1/bin/node" ] || step "install Node $1" \
    "${whole_path[@]}" micromamba create --quiet --yes -p "$scratch/node-$1" -c conda-forge "nodejs=$1"
}

# on_node MAJOR step|tests NAME COMMAND…: runs the command with that version of Node.
on_node() {
  install_node "$1" && "$2" "$3 on Node $1" env PATH="$scratch/node-$1/bin:$PATH" "${@:4}"
}

main_job_on_lts() {
  on_node "$node_lts" step 'main job' node .ci/smoke.mjs
}

# The last line counts the tests and steps that ran.
finish() {
  echo "$passed passed, $failed failed"
  [ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
}
