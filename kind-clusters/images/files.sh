#!/usr/bin/env bash
# Puts programs of Debian into a folder that becomes the root of an image, with the libraries that they need, certificates and a user.
# Works on Debian for each architecture, without emulation. Scanners find the versions of the packages in /var/lib/dpkg/status.d.
#
#   files.sh FOLDER amd64|arm64 PROGRAM...    PROGRAM is ssh, openssl or busybox
set -euo pipefail

root=$1 architecture=$2
shift 2
declare -A package_of=([ssh]=openssh-client [openssl]=openssl [busybox]=busybox-static)

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work"/{files,lists/partial,archives/partial} "$root"/{bin,etc/ssl/certs,tmp,usr/bin,var/lib/dpkg/status.d}
: >"$work/status"
# An apt of its own: with an empty status file it takes no package for installed, so it downloads all dependencies.
apt() {
    apt-get --quiet=2 --yes -o "APT::Architecture=$architecture" -o "APT::Architectures=$architecture" -o APT::Sandbox::User= \
        -o "Dir::State::status=$work/status" -o "Dir::State::lists=$work/lists" -o "Dir::Cache=$work" \
        -o "Dir::Cache::archives=$work/archives" -o Debug::NoLocking=1 "$@"
}
apt update
# libgcc-s1 is what programs in Rust need besides the C library.
packages=(ca-certificates libgcc-s1)
for program in "$@"; do packages+=("${package_of[$program]}"); done
apt install --download-only --no-install-recommends "${packages[@]}" >/dev/null
for archive in "$work"/archives/*.deb; do
    package=${archive##*/}
    dpkg-deb --extract "$archive" "$work/files/${package%%_*}"
done

# Copies a file of Debian to a path in the image, and the libraries that it needs to /lib.
take() {
    local from to=$2 package library
    # An absolute link would lead to a file of this machine.
    from=$(find "$work/files" -name "$1" -not -type d -not -lname '/*' -not -path '*/share/*' -print -quit)
    [ -n "$from" ] || { echo "error: no package contains $1" >&2; exit 1; }
    [ ! -e "$root$to" ] || return 0
    package=${from#"$work/files/"} package=${package%%/*}
    install -D "$(realpath "$from")" "$root$to"
    dpkg-deb --field "$work/archives/$package"_*.deb >"$root/var/lib/dpkg/status.d/$package"
    while read -r library; do take "$library" "/lib/$library"; done < <(
        readelf --dynamic "$from" | sed -n 's/.*(NEEDED).*\[\(.*\)\]/\1/p'
    )
}

take libgcc_s.so.1 /lib/libgcc_s.so.1
take libm.so.6 /lib/libm.so.6
[ "$architecture" != amd64 ] || ln -s lib "$root/lib64"
for program in "$@"; do take "$program" "/bin/$program"; done
if [ -e "$root/bin/busybox" ]; then
    for command in cat grep head ls sed sh sleep timeout; do ln -s busybox "$root/bin/$command"; done
fi
cat "$work"/files/ca-certificates/usr/share/ca-certificates/mozilla/*.crt >"$root/etc/ssl/certs/ca-certificates.crt"
dpkg-deb --field "$work"/archives/ca-certificates_*.deb >"$root/var/lib/dpkg/status.d/ca-certificates"
# ssh refuses users without a line in this file.
echo 'qonnect:x:65532:65532::/:/sbin/nologin' >"$root/etc/passwd"
echo 'qonnect:x:65532:' >"$root/etc/group"
echo 'hosts: files dns' >"$root/etc/nsswitch.conf"
chmod 1777 "$root/tmp"
