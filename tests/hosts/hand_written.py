#!/usr/bin/env python3
"""Three hosts with the files of machines.md: set up with a released package, upgraded, stopped, and set up again with this one."""
import json
import re

from lab import images
from lab.host import USER, Host, check_machine, enter_lab, start_hosts
from lab.story import Page, Producer, step, wait_until_whole
from lib.cluster import expect, expect_eq, main, wait_for
from markdown import blocks

RELEASE = "18147f7f"
KCAT = "kcat -b host-1,host-2,host-3"
HOSTS = [Host(f"host-{n}") for n in (1, 2, 3)]
FIRST = HOSTS[0]
UNITS = "weir-broker@1 weir-controller@101"
PRODUCER = Producer()


def set_up():
    check_machine()
    package = images.build_released_package(RELEASE)
    enter_lab(images.build_root())
    start_hosts([host.name for host in HOSTS], package)
    start_hosts(["client"])


def follow_machines_page():
    """As a reader who has first tried the single node of the package's page."""
    FIRST.run(next("\n".join(lines) for _, _, lines in blocks("deploy/debian/README.md") if lines[0].startswith("sudo cp")), USER)
    page = Page("deploy/docs/machines.md")
    for _ in list(page.left):
        page.type_block("")
    wait_until_whole(FIRST)


def read_journal(host, options):
    return [json.loads(line) for line in host.run(f"journalctl --sync; journalctl -q -o json {options}").splitlines()]


def expect_ordered_stop(stop):
    """The controller must not begin to stop before the broker has stopped cleanly."""
    cursor = read_journal(FIRST, "-n 1")[0]["__CURSOR"]
    stop()
    text = FIRST.run(f"journalctl --sync; journalctl -o cat --after-cursor '{cursor}'")
    expect_eq(re.findall(r"^Stopp(?:ing|ed) weir-(broker|controller)", text, re.MULTILINE), ["broker", "controller"], "the stops")
    expect(re.search(" broker stopped .*clean=1", text), f"no clean stop: {text[-1000:]}")


@step
def the_page_gives_three_voters_with_the_released_package():
    follow_machines_page()
    PRODUCER.start(FIRST, KCAT)


@step
def one_command_upgrades_every_node():
    for host in HOSTS:
        host.upload_package(images.find_package())
    HOSTS[1].run("apt-get install -y /tmp/weir.deb")    # as the page says: the release lacks the command
    Page("deploy/docs/upgrade.md").type_block("/tmp/weir.deb")
    wait_until_whole(FIRST)
    for n, host in enumerate(HOSTS, 1):
        host.run('[ "$(dpkg-query -W weir)" = "$(dpkg-deb -W /tmp/weir.deb)" ]')
        for role, node in (("broker", n), ("controller", 100 + n)):
            expect_eq(host.run(f"readlink /proc/$(systemctl show -P MainPID weir-{role}@{node})/exe"), f"/usr/bin/weir-{role}",
                      f"the program of node {node}")
    PRODUCER.expect_progress()


@step
def the_target_waits_and_stops_the_broker_first():
    def change_target(verb, state):
        states = FIRST.run(f"systemctl {verb} weir.target; systemctl is-active {UNITS} || :")
        expect_eq(states.split(), [state] * 2, f"the nodes right after {verb}")
    expect_ordered_stop(lambda: change_target("stop", "inactive"))
    change_target("start", "active")
    wait_until_whole(FIRST)
    expect_ordered_stop(lambda: change_target("restart", "active"))
    wait_until_whole(FIRST)


@step
def a_shutdown_stops_the_broker_first():
    def reboot():
        FIRST.shut_down()
        FIRST.boot()
        FIRST.try_run("systemctl is-system-running --wait")
    for _ in range(2):    # weir.target is active only the first time
        expect_ordered_stop(reboot)
        wait_until_whole(FIRST)


@step
def no_write_failed_and_none_is_lost():
    PRODUCER.finish(KCAT)


@step
def a_node_that_waits_says_so_and_the_journal_has_priorities():
    for host in HOSTS:
        host.run("systemctl stop 'weir-broker@*'")
    for host in HOSTS:
        host.run("systemctl stop weir.target")
    FIRST.run(f"systemctl start --no-block {UNITS}")
    wait_for(lambda: "waiting for a controller" in FIRST.run("systemctl show -P StatusText weir-broker@1"), 120, "the status")
    wait_for(lambda: "not in service" in FIRST.run("journalctl -b -p warning -t weir-controller"), 120, "the warning")
    expect(FIRST.try_run("echo node.id=x >/etc/weir/broker-7.properties; systemctl start weir-broker@7")[0], "a bad file started")
    expect("node.id" in FIRST.run("journalctl --sync; journalctl -b -p err -t weir-broker"), "the file's error has no priority")
    levels = {(entry["MESSAGE"].split()[1], entry["PRIORITY"]) for entry in read_journal(FIRST, "-b -t weir-controller -g ^20")}
    expect_eq(levels - {("ERROR", "3")}, {("WARN", "4"), ("INFO", "6")}, "levels and their priorities")


@step
def the_page_gives_three_voters_with_this_package():
    for host in HOSTS:
        host.upload_package(images.find_package())
        host.run("apt-get purge -y weir; rm -r /var/lib/weir*; apt-get install -y /tmp/weir.deb")
    follow_machines_page()
    FIRST.run("cd /usr/share/weir; ls prometheus/alerts.yml prometheus/prometheus.yml grafana/cluster.json grafana/topics.json")


if __name__ == "__main__":
    main(set_up)
