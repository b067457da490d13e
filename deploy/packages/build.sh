#!/bin/bash
# Builds Tepui's packages from a built clone, for this host's architecture and with the Node on PATH inside.
set -euo pipefail
umask 022

fail() {
  echo "build.sh: $1" >&2
  exit 2
}

usage='usage: build.sh [--fast] OUTPUT_DIRECTORY deb|rpm|image...'
compression=xz rpm_payload=w6.xzdio
if [ "${1:-}" = --fast ]; then
  compression=none rpm_payload=w0.gzdio
  shift
fi
[ $# -ge 2 ] || fail "$usage"
declare -A tools=([deb]=dpkg-deb [rpm]=rpmbuild [image]=umoci)
for format in "${@:2}"; do
  [ -n "${tools[$format]:-}" ] || fail "$usage"
  command -v "${tools[$format]}" >/dev/null || fail "the format $format needs ${tools[$format]}; install it"
done

here=$(dirname "$(realpath "$0")")
clone=$(realpath "$here/../..")
[ -f "$clone/package-lock.json" ] && [ -d "$clone/dist/lib" ] || fail 'run this in a clone, after npm install'
node=$(node -p process.execPath)
node_licence=$(dirname "$node")/../LICENSE
[ -f "$node_licence" ] || node_licence=$(dirname "$node")/../share/doc/nodejs/LICENSE
if ldd "$node" | grep -E 'libnode|libuv|libicu' >/dev/null || [ ! -f "$node_licence" ]; then
  fail "$node is not a self-contained Node with its licence; put one from nodejs.org first on PATH"
fi
mkdir -p "$1"
output=$(realpath "$1")
shift

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/root
app=$root/opt/tepui
cd "$clone"
# After a pull, dist/ and the commit that it names are older than the files that are packaged beside it.
node bin/build.js
release=$(node bin/tepui --version)
version=$(node -p 'require("./package.json").version')
# Both package managers sort 1.0.0~rc.1 before 1.0.0.
package_version=${version//-/\~}
summary='Highly available cluster manager for services, Compose files, Mesos frameworks and ZooKeeper clients'

stage_application() {
  mkdir -p "$app"
  node -p 'require("./package.json").files.filter((name) => name[0] !== "!").join("\n")' |
    xargs cp -r --parents -t "$app" package.json package-lock.json LICENSE README.md
  # Terraform keeps state, variables and providers beside a module.
  find "$app/deploy" \( -name .terraform -o -name '*.tfstate*' -o -name '*.tfvars' -o -name .env \) -prune -exec rm -rf {} +
  (cd "$app" && npm ci --omit=dev --ignore-scripts --prefer-offline --no-audit --no-fund --loglevel=error >&2)
  find "$app/node_modules/classic-level/prebuilds" -mindepth 1 -maxdepth 1 ! -name "linux-$(node -p process.arch)" -exec rm -r {} +
  find "$app/node_modules" "$app/dist" -type f \( -name '*.map' -o -name '*.d.ts' -o -name '*.d.[cm]ts' \) -delete
  cp "$node" "$app/node"
  cp "$node_licence" "$app/LICENSE.node"
  # Tasks inherit the agent's PATH, so this Node stays off it.
  sed -i '2s|exec node |exec /opt/tepui/node |' "$app/bin/tepui"
  chmod -R u+w,go-w,a+rX "$app"
}

# A bundle is valid only for the modification times that it was made from, and packages keep whole seconds.
stage_bundle() {
  rm -r "$app/dist/bundle"
  find "$app" -exec touch -h -d "@$(date +%s)" {} +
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
  install -D -m 644 -t "$root/usr/lib/systemd/system" deploy/systemd/*.service
  cp LICENSE "$share/doc/tepui/copyright"
  node "$here/man-pages.mjs" "$share/man/man1"
  bin/tepui completion bash >"$share/bash-completion/completions/tepui"
  bin/tepui completion zsh >"$share/zsh/vendor-completions/_tepui"
  bin/tepui completion fish >"$share/fish/vendor_completions.d/tepui.fish"
}

build_deb() {
  local architecture file
  architecture=$(dpkg --print-architecture)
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
Depends: libc6 (>= 2.28), libstdc++6, passwd
Recommends: runc | containerd.io | crun, skopeo, catatonit, containernetworking-plugins, iptables, iproute2, nftables,
 conntrack, wireguard-tools, restic, btrfs-progs, haproxy, keepalived, ca-certificates
Suggests: openssh-client, wireguard-go
Description: $summary
 Its masters share an embedded Raft log on LevelDB, and serve a gRPC API.
 It has the master, the agent and the command line, with a Node.js of their own.
END
  cat "$here/after-install.sh" "$here/restart.sh" >"$root/DEBIAN/postinst"
  cp "$here/before-remove.sh" "$root/DEBIAN/prerm"
  chmod 755 "$root"/DEBIAN/{postinst,prerm}
  dpkg-deb --root-owner-group -Z$compression --build "$root" "$file" >/dev/null
  rm -r "$root/DEBIAN"
  echo "$file"
}

build_rpm() {
  cp -al "$root" "$work/rpm-root"
  mv "$work/rpm-root/usr/share/zsh"/{vendor-completions,site-functions}
  rpmbuild -bb --quiet --define "_topdir $work/rpm" --define "_tmppath $work" --define "_rpmdir $output" \
    --define '_rpmfilename %%{NAME}-%%{VERSION}-%%{RELEASE}.%%{ARCH}.rpm' --define "_binary_payload $rpm_payload" \
    --define "tepui_version $package_version" --define "tepui_summary $summary" \
    --define "tepui_root $work/rpm-root" --define "tepui_scripts $here" "$here/tepui.spec" >&2
  ls "$output/tepui-$package_version-1".*.rpm
}

# The image has no distribution: only Tepui, a shell, and the libraries that they load.
build_image() {
  local files=$work/image layout=$work/layout file=$output/tepui-$version.oci.tar
  mkdir -p "$files"/{opt,etc,bin,usr/bin,var/lib/tepui}
  mkdir -m 1777 "$files/tmp"
  cp -al "$app" "$files/opt"
  ln -s /opt/tepui/bin/tepui "$files/usr/bin/tepui"
  cp -L /bin/sh "$files/bin/sh"
  ldd "$node" /bin/sh | grep -oP '^\s.*?\K/\S+' | sort -u | xargs cp -L --parents -t "$files"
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
  echo "$file"
}

stage_application
stage_bundle
stage_system_files
for format in "$@"; do "build_$format"; done
