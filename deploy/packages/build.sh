#!/bin/bash
# Builds Tepui's packages from a clone, with the Node that node.sh pins inside. Prints their paths.
set -euo pipefail
umask 022

fail() {
  echo "build.sh: $1" >&2
  exit 2
}

usage='usage: build.sh [--fast] [--arch amd64,arm64] [--node FILE] OUTPUT_DIRECTORY deb|rpm|image...'
compression=xz rpm_payload=w6.xzdio mirror=https://nodejs.org/dist architectures='' own_node=''
while [[ ${1:-} == -* ]]; do
  [ -n "${2:-}" ] || fail "$usage"
  case $1 in
    # Without a mirror, Node comes from npm's registry, and only once.
    --fast) compression=none rpm_payload=w0.gzdio mirror='' ;;
    --arch) architectures=$2 && shift ;;
    --node) own_node=$2 && shift ;;
    *) fail "$usage" ;;
  esac
  shift
done
mirror=${NODEJS_ORG_MIRROR-$mirror}
[ $# -ge 2 ] || fail "$usage"
declare -A tools=([deb]=dpkg-deb [rpm]=rpmbuild [image]=umoci)
for format in "${@:2}"; do
  [ -n "${tools[$format]:-}" ] || fail "$usage"
  command -v "${tools[$format]}" >/dev/null || fail "the format $format needs ${tools[$format]}; install it"
done

here=$(dirname "$(realpath "$0")")
clone=$(realpath "$here/../..")
[ -f "$clone/package-lock.json" ] && [ -d "$clone/lib" ] || fail 'run this in a clone'
command -v npm >/dev/null || fail "this needs npm; your distribution's package will do"
# shellcheck source=deploy/packages/node.sh
source "$here/node.sh"

# A CPU is an architecture as Node names it.
declare -A deb_architectures=([x64]=amd64 [arm64]=arm64) rpm_architectures=([x64]=x86_64 [arm64]=aarch64)
host_cpu=$(node -p process.arch)
case $architectures in
  '') cpus=("$host_cpu") ;;
  amd64) cpus=(x64) ;;
  arm64) cpus=(arm64) ;;
  amd64,arm64 | arm64,amd64) cpus=(x64 arm64) ;;
  *) fail "--arch takes amd64, arm64 or amd64,arm64, not $architectures" ;;
esac
if [ "${cpus[*]}" != "$host_cpu" ]; then
  [ -z "$own_node" ] || fail "--node is only for this host's architecture; leave out --arch"
  [[ " ${*:2} " != *' image '* ]] || fail "the image has this host's libraries; build it without --arch"
fi
[ -n "${node_sha256[$host_cpu]:-}" ] || own_node=${own_node:-node}
output=$(realpath -m "$1")
shift

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/root-$host_cpu
app=$root/opt/tepui
staged_at=$(date +%s)
[ -z "$own_node" ] || copy_node "$own_node" "$work/node-$host_cpu"
cd "$clone"
for cpu in "$host_cpu" "${cpus[@]}"; do
  [ -d "$work/node-$cpu" ] || fetch_node "$cpu" "$work/node-$cpu" "$mirror"
done
fetch_npm "$work/npm"
npm_config=$(npm config get globalconfig)
mkdir -p "$output"
PATH=$work/node-$host_cpu/bin:$PATH

pinned_npm() {
  node "$work/npm/bin/npm-cli.js" "$@" --globalconfig "$npm_config" --ignore-scripts --prefer-offline \
    --no-audit --no-fund --no-update-notifier --loglevel=error >&2
}

# A new clone has no bundler, and under an old Node, npm leaves out the bundler's native code.
node -e 'import("rolldown")' 2>/dev/null || pinned_npm ci --include=dev
# After a pull, dist/ and the commit that it names are older than the files that are packaged beside it.
node bin/build.js
release=$(node bin/tepui --version)
version=$(node -p 'require("./package.json").version')
previous=$(node -p 'require("./dist/lib/base/primitives/gates.js").PREVIOUS_RELEASE.version')
sed "s/@PREVIOUS_RELEASE@/$previous/" "$here/before-install.sh" >"$work/before-install.sh"
# Both package managers sort 1.0.0~rc.1 before 1.0.0.
package_version=${version//-/\~}
summary='Highly available cluster manager for your own schedulers, Mesos frameworks, ZooKeeper clients and applications'

stage_application() {
  mkdir -p "$app"
  node -p 'require("./package.json").files.filter((name) => name[0] !== "!").join("\n")' |
    xargs cp -r --parents -t "$app" package.json package-lock.json LICENSE README.md
  # Terraform keeps state, variables and providers beside a module.
  find "$app/deploy" \( -name .terraform -o -name '*.tfstate*' -o -name '*.tfvars' -o -name .env \) -prune -exec rm -rf {} +
  # Tasks inherit the agent's PATH, so this Node stays off it.
  sed -i '/^.:. /s|exec node |exec /opt/tepui/node |' "$app/bin/tepui"
}

# stage_runtime CPU: Node, and the modules with their native code.
stage_runtime() {
  (cd "$app" && pinned_npm ci --omit=dev --cpu "$1")
  find "$app/node_modules/classic-level/prebuilds" -mindepth 1 -maxdepth 1 ! -name "linux-$1" -exec rm -r {} +
  find "$app/node_modules" \( -name '*.musl.node' -o -name "musl_$1" \) -prune -exec rm -r {} +
  # npm passes over an optional package that it cannot fetch.
  [ -d "$app/node_modules/@koromix/koffi-linux-$1" ] || fail "npm could not fetch @koromix/koffi-linux-$1; try again"
  find "$app/node_modules" "$app/dist" -type f \( -name '*.map' -o -name '*.d.ts' -o -name '*.d.[cm]ts' \) -delete
  cp "$work/node-$1/bin/node" "$app/node"
  cp "$work/node-$1/LICENSE" "$app/LICENSE.node"
  chmod -R u+w,go-w,a+rX "$app"
  # A bundle is valid only for the modification times that it was made from, and packages keep whole seconds.
  find "$app" -exec touch -h -d "@$staged_at" {} +
}

stage_bundle() {
  rm -r "$app/dist/bundle"
  ln -s "$clone/node_modules" "$root/opt/node_modules"
  "$app/node" "$app/bin/bundle/make.js"
  rm "$root/opt/node_modules"
  [ -f "$app/dist/bundle/client/manifest.json" ] || fail 'the bundles were not made'
  # This stores the compiled code that most commands share. The installed files then stay as they are.
  echo '{ name: web, command: [sleep, "1"], ports: [http], health: { path: / } }' >"$work/web.yaml"
  "$app/node" "$app/bin/tepui" apply --validate -f "$work/web.yaml" >/dev/null
  "$app/node" "$app/bin/tepui" services --help >/dev/null
  touch "$app/dist/bundle/client/frozen"
}

stage_system_files() {
  local share=$root/usr/share
  mkdir -p "$root"/{etc/tepui,var/lib/tepui,usr/bin} "$share"/{man/man1,doc/tepui} \
    "$share"/{bash-completion/completions,zsh/vendor-completions,fish/vendor_completions.d}
  ln -s /opt/tepui/bin/tepui "$root/usr/bin/tepui"
  mkdir -p "$root/usr/lib/systemd"
  cp -r --no-preserve=mode deploy/systemd "$root/usr/lib/systemd/system"
  cp LICENSE "$share/doc/tepui/copyright"
  node "$here/man-pages.mjs" "$share/man/man1"
  bin/tepui completion bash >"$share/bash-completion/completions/tepui"
  bin/tepui completion zsh >"$share/zsh/vendor-completions/_tepui"
  bin/tepui completion fish >"$share/fish/vendor_completions.d/tepui.fish"
}

# The bundles fit every CPU, but V8's compiled code does not.
stage_other_cpu() {
  cp -al "$work/root-$host_cpu" "$root"
  rm -r "$app"/{node,LICENSE.node,node_modules} "$app"/dist/bundle/*/*.v8
  stage_runtime "$cpu"
}

# library_packages deb|rpm
library_packages() {
  find "$app/node_modules" -type f -name '*.node' -exec node "$here/libraries.mjs" "$1" "$app/node" {} +
}

# publish FILE: prints it, and sets its line in SHA256SUMS.
publish() {
  local name=${1##*/} sums=$output/SHA256SUMS
  touch "$sums"
  (cd "$output" && awk -v name="$name" '$2 != name' "$sums" && sha256sum "$name") | sort -k2 >"$work/sums"
  cp "$work/sums" "$sums"
  echo "$1"
}

build_deb() {
  local architecture file libraries
  architecture=${deb_architectures[$cpu]:-$(dpkg --print-architecture)}
  libraries=$(library_packages deb)
  file=$output/tepui_${package_version}_$architecture.deb
  mkdir "$root/DEBIAN"
  # The tools are not dependencies, so that `dpkg --install` works alone. Docker's containerd.io conflicts with runc.
  cat >"$root/DEBIAN/control" <<END
Package: tepui
Version: $package_version
Architecture: $architecture
Maintainer: ${MAINTAINER:-Tepui <root@localhost>}
Section: admin
Priority: optional
Installed-Size: $(du -sk "$root" | cut -f1)
Depends: $libraries, passwd
Recommends: runc | containerd.io | crun, skopeo, catatonit, tini, containernetworking-plugins, iptables, iproute2, nftables,
 conntrack, wireguard-tools, restic, btrfs-progs, haproxy, keepalived, ca-certificates
Suggests: openssh-client, wireguard-go, nfs-common, cifs-utils, libgssapi-krb5-2
Description: $summary
 Its masters share an embedded Raft log on LevelDB, and serve a gRPC API.
 It has the master, the agent and the command line, with a Node.js of their own.
END
  cp "$work/before-install.sh" "$root/DEBIAN/preinst"
  cat "$here/after-install.sh" "$here/restart.sh" >"$root/DEBIAN/postinst"
  cp "$here/before-remove.sh" "$root/DEBIAN/prerm"
  chmod 755 "$root"/DEBIAN/{preinst,postinst,prerm}
  dpkg-deb --root-owner-group -Z$compression --build "$root" "$file" >/dev/null
  rm -r "$root/DEBIAN"
  publish "$file"
}

build_rpm() {
  local architecture libraries
  architecture=${rpm_architectures[$cpu]:-$(rpm --eval '%{_target_cpu}')}
  libraries=$(library_packages rpm)
  cp -al "$root" "$work/rpm-root"
  mv "$work/rpm-root/usr/share/zsh"/{vendor-completions,site-functions}
  rpmbuild -bb --quiet --define "_topdir $work/rpm" --define "_tmppath $work" --define "_rpmdir $output" \
    --define '_rpmfilename %%{NAME}-%%{VERSION}-%%{RELEASE}.%%{ARCH}.rpm' --define "_binary_payload $rpm_payload" \
    --target "$architecture-linux" --define "tepui_libraries $libraries" \
    --define "tepui_version $package_version" --define "tepui_summary $summary" \
    --define "tepui_root $work/rpm-root" --define "tepui_scripts $here" \
    --define "tepui_before_install $work/before-install.sh" "$here/tepui.spec" >&2
  rm -r "$work/rpm-root"
  publish "$output/tepui-$package_version-1.$architecture.rpm"
}

# The image has no distribution: only Tepui, the shell and `readlink` that bin/tepui needs, and their libraries.
build_image() {
  local files=$work/image layout=$work/layout file=$output/tepui-$version.oci.tar
  mkdir -p "$files"/{opt,etc,bin,usr/bin,var/lib/tepui}
  mkdir -m 1777 "$files/tmp"
  cp -al "$app" "$files/opt"
  ln -s /opt/tepui/bin/tepui "$files/usr/bin/tepui"
  cp -L /bin/sh "$files/bin/sh"
  cp -L /usr/bin/readlink "$files/usr/bin/readlink"
  ldd "$app/node" /bin/sh /usr/bin/readlink | grep -oP '^\s.*?\K/\S+' | sort -u | xargs cp -L --parents -t "$files"
  echo 'tepui:x:5050:0::/var/lib/tepui:/bin/sh' >"$files/etc/passwd"
  echo 'root:x:0:' >"$files/etc/group"
  # The process has group 0, so that any user id can write its volume.
  chmod 770 "$files/var/lib/tepui"
  tar -C "$files" --owner=0 --group=0 --numeric-owner -cf "$work/layer.tar" .
  umoci init --layout "$layout"
  umoci new --image "$layout:$version"
  umoci raw add-layer --image "$layout:$version" "$work/layer.tar"
  umoci config --image "$layout:$version" --config.user 5050:0 --config.env PATH=/usr/bin:/bin \
    --config.entrypoint /usr/bin/tepui --config.cmd master --config.cmd --config --config.cmd /var/lib/tepui/master.yaml \
    --config.volume /var/lib/tepui --config.exposedports 5050/tcp --config.exposedports 5060/tcp \
    --config.exposedports 5070/tcp --config.exposedports 2181/tcp --config.label "org.opencontainers.image.version=$version"
  if [[ $release == *+* ]]; then
    umoci config --image "$layout:$version" --config.label "org.opencontainers.image.revision=${release#*+}"
  fi
  umoci gc --layout "$layout"
  tar -C "$layout" -cf "$file" .
  publish "$file"
}

stage_application
stage_runtime "$host_cpu"
stage_bundle
stage_system_files
for cpu in "${cpus[@]}"; do
  root=$work/root-$cpu
  app=$root/opt/tepui
  [ "$cpu" = "$host_cpu" ] || stage_other_cpu
  for format in "$@"; do "build_$format"; done
done
