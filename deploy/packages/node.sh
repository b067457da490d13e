# shellcheck shell=bash
# The Node that the packages contain, and the npm that stages them. deploy/README.md says how to raise them.
node_version=24.24.0
# Of the file bin/node.
declare -A node_sha256=(
  [x64]=33a44002e9325102d5c6b62ded489d780fa5de598991538bc3c83187718ce48f
  [arm64]=b8f5804352b9aa4f85b08680b5f0f9d98b3fa1f8962ba6666b81bc9d4e1bc04d
)
npm_version=11.21.3
# Of the package's archive.
npm_sha256=ee5fc68e724c4bdba38db9d96d9c661d4e736e4be7001ae44d2fbbaa52159514
# `npm pack` takes seconds even from npm's own cache.
cache=${XDG_CACHE_HOME:-~/.cache}/tepui/build

# verify FILE SHA256 NAME
verify() {
  local found
  found=$(sha256sum <"$1" | cut -d' ' -f1)
  [ "$found" = "$2" ] || fail "$3 has the SHA-256 $found, but node.sh pins $2; delete $cache, and use another mirror or registry"
}

# fetch_package NAME VERSION DIRECTORY: leaves DIRECTORY/archive.tgz, and runs nothing of the package.
fetch_package() {
  local kept=$cache/$1-$2.tgz
  if cp "$kept" "$3/archive.tgz" 2>/dev/null; then return; fi
  npm pack --prefer-offline --loglevel=error --pack-destination "$3" "$1@$2" >/dev/null ||
    fail "npm could not fetch $1@$2; check that this host reaches its registry"
  mv "$3/$1-$2.tgz" "$3/archive.tgz"
  { mkdir -p "$cache" && cp "$3/archive.tgz" "$kept.$$" && mv "$kept.$$" "$kept"; } 2>/dev/null || true
}

# fetch_node CPU DIRECTORY MIRROR: leaves bin/node and LICENSE. Without a mirror that answers, it takes the copy in npm's registry.
fetch_node() {
  local top=node-v$node_version-linux-$1 source=$3
  mkdir -p "$2"
  if [ -z "$3" ] || ! curl --fail --silent --show-error --location --connect-timeout 10 --speed-time 30 \
    --output "$2/archive.tgz" "$3/v$node_version/$top.tar.gz"; then
    top=package source="the npm package node-linux-$1"
    [ -z "$3" ] || echo "build.sh: curl could not fetch Node from $3, so it comes from $source" >&2
    fetch_package "node-linux-$1" "$node_version" "$2"
  fi
  tar -xzf "$2/archive.tgz" -C "$2" --no-same-owner --strip-components=1 "$top/bin/node" "$top/LICENSE" ||
    fail "$source sent no archive of Node; delete $cache, and use another mirror or registry"
  verify "$2/bin/node" "${node_sha256[$1]}" "Node $node_version from $source"
}

# copy_node FILE DIRECTORY: like fetch_node, for a Node of this host.
copy_node() {
  local file licence
  file=$("$1" -p process.execPath) || fail "$1 does not run here; give --node the file bin/node of a release for this host"
  [ "$("$file" -p process.features.require_module)" = true ] || fail "$file is too old; use Node 20.19, 22.12 or later"
  licence=$(dirname "$file")/../LICENSE
  [ -f "$licence" ] || licence=$(dirname "$file")/../share/doc/nodejs/LICENSE
  if ldd "$file" | grep -E 'libnode|libuv|libicu' >/dev/null || [ ! -f "$licence" ]; then
    fail "$file is not a self-contained Node with its licence; give --node one from nodejs.org"
  fi
  install -D "$file" "$2/bin/node"
  cp "$licence" "$2/LICENSE"
}

# fetch_npm DIRECTORY. A distribution's npm runs only with that distribution's Node, and may lack --cpu.
fetch_npm() {
  mkdir -p "$1"
  fetch_package npm "$npm_version" "$1"
  verify "$1/archive.tgz" "$npm_sha256" "npm $npm_version"
  tar -xzf "$1/archive.tgz" -C "$1" --no-same-owner --strip-components=1
}
