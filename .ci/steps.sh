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

# run_tests ARGUMENT…: the tests that `npm test` selects with these arguments. They may use everything on the host.
run_tests() {
  tests "npm test -- $*" "${whole_path[@]}" npm test -- "$@"
}

# side_by_side A B: runs two functions of steps at once. Only for steps whose result does not depend on timing.
side_by_side() {
  local counts="$scratch/beside.counts" output="$scratch/beside.out" more_passed=0 more_failed=1
  rm -f "$counts"
  background_steps "$2" "$counts" >"$output" &
  "$1"
  wait $!
  cat "$output"
  [ -s "$counts" ] && read -r more_passed more_failed <"$counts"
  passed=$((passed + more_passed))
  failed=$((failed + more_failed))
}

# background_steps FUNCTION FILE: runs steps with a log of their own, and writes their counts to the file.
background_steps() {
  local log="$scratch/beside.log" passed=0 failed=0
  "$1"
  echo "$passed $failed" >"$2"
}

in_a_clone() {
  local name=$1
  shift
  rm -rf "$scratch/clone"
  git clone -q . "$scratch/clone"
  step "$name" env -C "$scratch/clone" "$@"
}

install_packages() {
  step "install $*" "${whole_path[@]}" DEBIAN_FRONTEND=noninteractive flock /var/lock/tepui-tests-apt sh -c \
    'apt-get update -qq && apt-get -o DPkg::Lock::Timeout=300 install -y -qq --no-install-recommends "$@"' sh "$@"
}

install_zookeeper() {
  step 'install ZooKeeper and its clients' "${whole_path[@]}" sh test/compat/zookeeper/clients/install.sh
}

install_node() {
  [ -x "$scratch/node-$1/bin/node" ] || step "install Node $1" \
    "${whole_path[@]}" micromamba create --quiet --yes -p "$scratch/node-$1" -c conda-forge "nodejs=$1"
}

# on_node MAJOR step|tests NAME COMMAND…: runs the command with that version of Node.
on_node() {
  install_node "$1" && "$2" "$3 on Node $1" env PATH="$scratch/node-$1/bin:$PATH" "${@:4}"
}

installs_and_linters() {
  install_zookeeper
  install_node "$node_lts"
  step 'linters for Java, Python and shell' "${whole_path[@]}" npm run check -- foreign
  step 'linters for Go and the schemas' "${whole_path[@]}" npm run check -- go
  in_a_clone 'npm ci in a clone' npm ci
  in_a_clone 'install for another platform' npm install --os=darwin --cpu=arm64 --ignore-scripts
}

# The last line counts the tests and steps that ran.
finish() {
  echo "$passed passed, $failed failed"
  [ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
}
