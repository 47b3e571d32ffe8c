#!/bin/bash
# bare.sh SUITE... : build/weir_*.deb on a bare Debian (bookworm, trixie) that systemd itself has booted: install, two files,
# systemctl start, a working node, an upgrade, removal.  Needs root, debootstrap and cgroup2; trees are kept in
# build/bare for the next time.  FROM=git: the last commit is cloned there instead, built, and installed by `make install`.
set -eu
cd "$(dirname "$0")/../.."
from=${FROM:-deb}
work=$PWD/build/bare/$from
mirror=$(awk '/^URIs:/ { print $2; exit } /^deb / { print $2; exit }' /etc/apt/sources.list.d/* /etc/apt/sources.list 2>/dev/null)
group=$(awk '$3 == "cgroup2" { print $2; exit }' /proc/mounts)/weir-bare-$$

# What the newcomer types, as the last unit that systemd starts.
try_deb() {
	cat <<-'END'
		#!/bin/bash
		set -eux
		trap 'systemctl status --no-pager "weir-*"; journalctl --no-pager -n 40' ERR
		apt install -y ./root/weir.deb
		[ -z "$(systemctl list-units --plain --no-legend 'weir*')" ]
		cp /usr/share/weir/controller.properties /etc/weir/controller-101.properties
		cp /usr/share/weir/broker.properties /etc/weir/broker-1.properties
		systemctl start weir-controller@101 weir-broker@1
		weir topics create orders
		weir cluster health
		pid=$(systemctl show -P MainPID weir-broker@1)
		apt install -y --reinstall ./root/weir.deb
		[ "$pid" = "$(systemctl show -P MainPID weir-broker@1)" ]
		systemctl restart weir-broker@1
		weir topics list
		apt purge -y weir
		[ -z "$(systemctl list-units --plain --no-legend --state=active 'weir-*')" ]
		find / -xdev -name '*weir*' -not -path '/var/lib/weir*' -not -path '/root/*' -not -path '/var/log/*' >/root/left
		[ ! -s /root/left ]
		ls /var/lib/weir/broker-1
		touch /root/worked
	END
}

try_git() {
	cat <<-'END'
		#!/bin/bash
		set -eux
		trap 'systemctl status --no-pager "weir-*"; journalctl --no-pager -n 40' ERR
		make -C /root/weir install
		[ -z "$(systemctl list-units --plain --no-legend 'weir*')" ]
		id weir || useradd --system --no-create-home --shell /usr/sbin/nologin weir
		mkdir -p /etc/weir
		cp /usr/local/share/doc/weir/controller.properties /etc/weir/controller-101.properties
		cp /usr/local/share/doc/weir/broker.properties /etc/weir/broker-1.properties
		systemctl daemon-reload
		systemctl start weir-controller@101 weir-broker@1
		weir topics create orders
		weir cluster health
		systemctl stop weir-broker@1 weir-controller@101
		make -C /root/weir uninstall
		rm -r /etc/weir
		find / -xdev -name '*weir*' -not -path '/var/lib/weir*' -not -path '/root/*' -not -path '/var/log/*' >/root/left
		[ ! -s /root/left ]
		ls /var/lib/weir/broker-1
		touch /root/worked
	END
}

# There is no network once it has booted.
bring_deb() { # ROOT
	cp build/weir_*.deb "$1/root/weir.deb"
	chroot "$1" sh -c 'apt-get update && apt-get install -y --download-only /root/weir.deb'
}

bring_git() { # ROOT
	rm -rf "$1/root/weir"
	git clone -q --depth 1 "file://$PWD" "$1/root/weir"
	chroot "$1" sh -c "cd /root/weir && deploy/setup.sh build && make -j$(nproc)"
}

prepare() { # SUITE ROOT
	[ -e "$2/.ready" ] || {
		rm -rf "$2" && mkdir -p "$2"
		debootstrap --variant=minbase --include=systemd "$1" "$2" "$mirror" >"$work/$1.log" 2>&1
		cp /etc/apt/apt.conf.d/* "$2/etc/apt/apt.conf.d/" 2>/dev/null || :
		cp -aL /etc/ssl/certs "$2/etc/ssl/" 2>/dev/null || :
		touch "$2/.ready"
	}
	cp /etc/resolv.conf /etc/hosts "$2/etc/"
	rm -f "$2/root/worked" "$2/root/left"
	chroot "$2" apt-get purge -qq -y weir >/dev/null 2>&1 || :
	rm -rf "$2/var/lib/weir"
	"try_$from" >"$2/root/try"
	chmod +x "$2/root/try"
	"bring_$from" "$2" >>"$work/$1.log" 2>&1 || { tail "$work/$1.log" && false; }
	cat >"$2/etc/systemd/system/try.service" <<-END
		[Unit]
		SuccessAction=exit-force
		FailureAction=exit-force
		[Service]
		Type=oneshot
		ExecStart=/root/try
		StandardOutput=truncate:/root/said
		StandardError=inherit
		Environment=HOME=/root
	END
}

boot() { # ROOT
	mkdir "$group"
	# shellcheck disable=SC2016 # for the shell inside
	timeout -k 10 180 sh -c 'echo $$ >"$1/cgroup.procs" && exec unshare -C -m -p -n -u -i -f --kill-child sh -c "$2" _ "$3"' _ "$group" '
		mount --make-rprivate / && mount --bind "$1" "$1" && cd "$1" &&
		mount -t proc proc proc && mount -t sysfs -o ro sysfs sys && mount -t cgroup2 cgroup2 sys/fs/cgroup &&
		mount -t tmpfs tmpfs run && mount -t tmpfs tmpfs tmp && mount --rbind /dev dev &&
		pivot_root . mnt && umount -l /mnt &&    # not chroot: there are no namespaces of users in one
		container=bare exec /lib/systemd/systemd --unit=try.service --log-target=null' "$1" || :
	find "$group" -depth -type d -exec rmdir {} + 2>/dev/null || :
}

failed=0
mkdir -p "$work"
for suite in "$@"; do
	prepare "$suite" "$work/$suite"
	boot "$work/$suite"
	if [ -e "$work/$suite/root/worked" ]; then
		echo "PASS $suite"
	else
		tail -n 30 "$work/$suite/root/said"
		echo "FAIL $suite"
		failed=$((failed + 1))
	fi
done
echo "$(($# - failed)) passed, $failed failed, 0 skipped"
[ $failed -eq 0 ]
