#!/bin/sh
# package.sh TREE OUT : OUT/weir_VERSION_ARCH.deb from what `make install PREFIX=/usr DESTDIR=TREE` has put there.
# Needs no root.  The same sources give the same bytes.
set -eu
here=$(dirname "$0") tree=$1 out=$2

command -v dpkg-shlibdeps >/dev/null || {
	echo "package.sh: dpkg-dev is not installed; deploy/setup.sh deb does it" >&2
	exit 1
}
# A later commit is a later version, so that apt takes it for an upgrade.
version=$(sed -n 's/^#define WEIR_VERSION "\(.*\)"/\1/p' common/base/version.h)
if at=$(git log -1 --format=%ct 2>/dev/null); then
	version=$version+git$(date -u -d "@$at" +%Y%m%d.%H%M%S)
	export SOURCE_DATE_EPOCH="$at"
fi
arch=$(dpkg --print-architecture)

# ---- what Debian has elsewhere; small images have no /usr/share/doc ----
mkdir -p "$tree/usr/share/weir" "$tree/etc/weir" "$tree/etc/needrestart/conf.d" "$tree/DEBIAN"
# RE2, and Abseil where RE2 needs it, are linked statically: their licences go with the programs.
for library in re2 absl; do
	notice=/usr/share/doc/lib$library-dev/copyright
	[ ! -e $notice ] || install -m 644 $notice "$tree/usr/share/doc/weir/copyright.$library"
done
mv "$tree"/usr/share/doc/weir/*.properties "$tree/usr/share/weir"
mv "$tree/usr/share/zsh/site-functions" "$tree/usr/share/zsh/vendor-completions"
gzip -9n "$tree"/usr/share/man/man*/*
strip "$tree"/usr/bin/*
install -m 644 "$here/needrestart.conf" "$tree/etc/needrestart/conf.d/weir.conf"

# ---- what dpkg wants to know ----
mkdir -p "$tree.deps/debian"
printf 'Source: weir\n\nPackage: weir\nArchitecture: any\n' >"$tree.deps/debian/control"
needs=$(cd "$tree.deps" && dpkg-shlibdeps -O "$tree"/usr/bin/*)
rm -r "$tree.deps"
cat >"$tree/DEBIAN/control" <<END
Package: weir
Version: $version
Architecture: $arch
Maintainer: Weir maintainers <weir@localhost>
Depends: ${needs#shlibs:Depends=}, passwd
Recommends: ca-certificates, libsasl2-modules-gssapi-mit
Suggests: kcat
Section: database
Priority: optional
Installed-Size: $(du -sk "$tree/usr" | cut -f 1)
Description: replicated log that speaks Apache Kafka's protocol
 Brokers store records and serve Kafka's clients, controllers elect leaders,
 and the command weir administers them.  Nodes are started by the administrator:
 installing or upgrading the package starts and restarts nothing.
END
echo /etc/needrestart/conf.d/weir.conf >"$tree/DEBIAN/conffiles"
install -m 755 "$here/postinst" "$here/prerm" "$here/postrm" "$tree/DEBIAN"
(cd "$tree" && find usr etc -type f -exec md5sum {} + | sort -k 2) >"$tree/DEBIAN/md5sums"

rm -f "$out"/weir_*_"$arch".deb
dpkg-deb --root-owner-group -Zxz --build "$tree" "$out/weir_${version}_$arch.deb" >/dev/null
echo "$out/weir_${version}_$arch.deb"
