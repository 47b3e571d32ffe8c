#!/usr/bin/env python3
"""The life of the cluster of hosts.md, under a producer: every block of the page, power cuts, and a rolling restart."""
import re
import shlex

from lab import images
from lab.host import USER, Host, check_machine, enter_lab, start_hosts
from lab.story import Page, Producer, list_items, step, wait_until_whole
from lib.cluster import expect, expect_eq, main, wait_for
from markdown import read

PAGE = Page("deploy/docs/hosts.md")
HOST = {n: Host(f"host-{n}") for n in range(1, 6)}
CLIENT = Host("client")
ADMIN = HOST[2]
KCAT = "cd client; kcat -F librdkafka.conf"
PRODUCER = Producer()


def set_up():
    check_machine()
    java, binds = images.find_java()
    enter_lab(images.build_root())
    start_hosts([host.name for host in HOST.values()], images.find_package())
    start_hosts([CLIENT.name], binds=binds)
    CLIENT.run("cd /usr/local/bin; cat >kafka-console-producer.sh; chmod +x *",
               stdin=f'#!/bin/sh\nexec {shlex.join(java)} org.apache.kafka.tools.ConsoleProducer "$@"\n'.encode())


def read_served_serial(host):
    return CLIENT.run(f"openssl s_client -connect {host.name}:9092 -CAfile client/ca.pem -verify_hostname {host.name} "
                      "-verify_return_error 2>/dev/null | openssl x509 -noout -serial", USER)


def list_node_runs(numbers):
    """An id for each start of a broker or controller."""
    return {run for n in numbers for run in HOST[n].run("systemctl show -P InvocationID 'weir-*@*'").split()}


def list_running_units(host):
    return host.run("systemctl list-units --plain --no-legend --state=running 'weir-*'").splitlines()


def find_broker(host):
    return next(one for one in list_items(ADMIN, "brokers list") if one["address"].startswith(f"{host.name}:"))


@step
def three_commands_create_the_cluster():
    readme, page = ([(names, script.split("#")[0].strip()) for names, script in p.left] for p in (Page("README.md"), PAGE))
    expect_eq(readme, page[:2], "the README's commands")
    PAGE.type_block("node init")
    PAGE.type_block("node join")
    listed, = PAGE.type_block("node list")
    expect(all(HOST[n].name in listed for n in (1, 2, 3)), listed)
    wait_until_whole(ADMIN)


@step
def kcat_and_java_produce_from_another_host():
    PAGE.type_block("kcat")
    values = CLIENT.run(f"{KCAT} -C -t orders -e -q 2>/dev/null", USER).split()
    expect_eq(sorted(map(int, values)), sorted([*range(1, 11)] * 2), "the records of both")
    PRODUCER.start(ADMIN, KCAT)


@step
def an_application_may_use_only_its_topic():
    PAGE.type_block("node client")
    produce = "cd /root/billing; echo 1 | kcat -F librdkafka.conf -P -t"
    ADMIN.run(f"{produce} orders")
    code, output = ADMIN.try_run(f"{produce} steady")
    expect(code and "authorization failed" in output, output)


@step
def keys_are_readable_as_the_page_says():
    readers = {"root and `weir-agent`": ["weir-agent"], "also the group `weir`": ["weir-agent", "weir"]}
    rows = re.findall(r"^\| `([\w-]+\.pem)` \|.*\| (.*) \|$", read(PAGE.path), re.MULTILINE)
    expect(len(rows) >= 4, f"the page's table of files: {rows}")
    for host in (HOST[1], HOST[2], HOST[3]):
        for name, words in rows:
            able = [user for user in ("weir-agent", "weir", USER)
                    if host.try_run(f"runuser -u {user} -- cat /var/lib/weir-agent/{name}")[0] == 0]
            expect_eq(able, readers[words], f"the readers of {name} on {host.name}")
        expect_eq(host.try_run("grep -rlsE 'PRIVATE KEY|password=' /etc/weir /var/lib/weir* /root", USER)[1], "", "open secrets")


@step
def writes_continue_while_each_host_is_off():
    for n in (1, 2, 3):
        HOST[n].power_off()
        PRODUCER.expect_progress()
        HOST[n].boot()
        wait_until_whole(HOST[n])
        expect_eq(len(list_running_units(HOST[n])), 3, "running units after the boot")


@step
def one_command_restarts_every_node():
    before = list_node_runs((1, 2, 3))
    Page("deploy/docs/upgrade.md").type_block("cluster restart")
    expect_eq(len(list_node_runs((1, 2, 3)) - before), 6, "restarted nodes")
    wait_until_whole(ADMIN)
    PRODUCER.expect_progress()


@step
def a_join_with_a_network_fault_names_it_and_changes_nothing():
    join = f"weir node join {PAGE.token}"
    drop_replies = "ip rule add sport 9094 to 10.0.0.2 blackhole"
    for script, words in (
        (f"{join} --name unknown", "cannot reach itself as unknown: the name does not resolve"),
        (f"echo 10.0.0.4 private >>/etc/hosts; {join} --name private", "host-1 cannot connect to private:9092: the name does not"),
        (f"{join} --name localhost", "leads to another machine"),
        (f"ip rule add dport 9093 prohibit; {join}", "this host cannot connect to host-1:9093"),
        (f"ip rule delete prohibit; {drop_replies}; {join}", "host-2 cannot connect to host-4:9094"),
    ):
        code, output = HOST[4].try_run(script)
        expect(code == 3 and words in output, f"{script}: {code}: {output}")
    expect_eq(HOST[4].run("ip rule delete blackhole; find /etc/weir /var/lib -path '*/weir*/*'"), "", "new files")
    expect_eq(len(list_items(ADMIN, "node list")), 6, "nodes")


@step
def a_fourth_host_joins_and_leaves():
    PAGE.type_block("token create")
    PAGE.type_block("replicas rebalance")
    wait_until_whole(ADMIN, brokers=4)
    expect(find_broker(HOST[4])["replicas"], "the new broker has no replicas")
    PRODUCER.expect_progress()
    PAGE.type_block("node leave")
    wait_until_whole(ADMIN)
    expect_eq(list_running_units(HOST[4]), [], "units of the host that left")
    expect_eq(HOST[4].try_run("grep -rls 'PRIVATE KEY' /etc/weir /var/lib/weir-agent")[1], "", "its keys")
    PRODUCER.expect_progress()


@step
def a_new_host_replaces_the_dead_first_one():
    broker = find_broker(HOST[1])["id"]
    HOST[1].power_off()
    PRODUCER.expect_progress()
    PAGE.type_block("token create")
    PAGE.type_block("--replace")
    wait_until_whole(HOST[5])
    expect_eq(find_broker(HOST[5])["id"], broker, "the new broker's id")
    PRODUCER.expect_progress()


@step
def the_replaced_host_stays_out_when_it_returns():
    HOST[1].boot()
    wait_for(lambda: "cannot synchronize" in HOST[1].run("journalctl -b -p warning -u weir-agent"), 180, "its agent's warning")
    wait_until_whole(ADMIN)
    expect_eq(find_broker(HOST[5])["state"], "up", "its replacement")


@step
def certificates_are_renewed_without_a_restart():
    serials = {n: read_served_serial(HOST[n]) for n in (2, 3, 5)}
    runs = list_node_runs(serials)
    PAGE.type_block("node renew")
    wait_for(lambda: all(read_served_serial(HOST[n]) != old for n, old in serials.items()), 120, "new certificates to be served")
    expect_eq(list_node_runs(serials), runs, "the nodes' processes")
    HOST[3].run("systemctl restart weir.target")    # its new connections use the new certificates
    wait_until_whole(HOST[3])


@step
def no_write_failed_and_none_is_lost():
    PRODUCER.finish(f"{KCAT} -b {ADMIN.name}")
    expect_eq(PAGE.left, [], "blocks of the page that no step types")


@step
def a_removed_host_starts_anew_with_data_outside_var_lib():
    host = HOST[1]
    host.run("sudo weir node reset --yes; sudo weir node init --data-dir /srv/one --data-dir /mnt/two", USER)
    host.shut_down()
    host.boot()
    host.run("systemctl start weir.target; weir topics create t --partitions 4\n"
             "cd /etc/weir/client; for p in 0 1 2 3; do echo 1 | kcat -F librdkafka.conf -P -t t -p $p; done")
    for folder in ("/srv/one", "/mnt/two"):
        expect(host.run(f"find {folder} -path '*/t-*/*.log' -user weir"), f"{folder} has no segment")


@step
def purge_stops_the_agent_and_keeps_the_keys_with_their_owner():
    host = HOST[1]
    host.run("rm -rf /var/lib/weir; apt-get purge -y weir")
    expect_eq(host.run("systemctl list-units --plain --no-legend 'weir*'; find /etc -name '*weir*'"), "", "units and settings")
    expect_eq(host.run("stat -c %U /var/lib/weir-agent/ca-key.pem"), "weir-agent", "the key's owner")
    expect_eq(host.run("find /var/lib /srv /mnt -nouser -o -nogroup"), "", "files of a freed id")


if __name__ == "__main__":
    main(set_up)
