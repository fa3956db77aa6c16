# shellcheck shell=bash disable=SC2034
# Sourced by the packaging scripts: the tools and names of the Debian architecture $DEB_HOST_ARCH.
triplet=$(dpkg-architecture -a "$DEB_HOST_ARCH" -f -q DEB_HOST_MULTIARCH 2>/dev/null)
machine=${triplet%%-*}
emulator=()
[ "$DEB_HOST_ARCH" = "$(dpkg --print-architecture)" ] || emulator=("qemu-$machine")
