#!/usr/bin/env python3
"""delegation.py - who has a delegation token is its owner until it ends; who may make, see, renew and end one."""
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.cluster import Cluster, Failed, expect, expect_eq, main, test, wait_for
from lib.msg import call
from lib.scram import LoggedIn, password_of
from lib.secure import Secure

LOGIN_FAILED, DISABLED, NOT_FOUND, NOT_HIS, NOT_ALLOWED, NO_RIGHT, EXPIRED, NO_USER = 58, *range(61, 68)
SECRET, PASSWORD, DAY_MS = "what only brokers know", "a long password", 86400000
ON = {"delegation.token.secret.key": SECRET}


def named(name, kind="User"):
    return [{"principal_type": kind, "principal_name": name}]


def user(c, name):
    c.add_user(name, PASSWORD)
    return LoggedIn(c, name, PASSWORD)


def delegate(c, token, **more):
    return LoggedIn(c, token["token_id"], password_of(token), ",tokenauth=true", **more)


def create(line, version=3, **fields):
    return line.ask("CreateDelegationToken", version, **{"renewers": [], "max_lifetime_ms": -1, **fields})


def renew(line, token, ms):
    return line.ask("RenewDelegationToken", 2, hmac=token["hmac"], renew_period_ms=ms)


def expire(line, token, ms):
    return line.ask("ExpireDelegationToken", 2, hmac=token["hmac"], expiry_time_period_ms=ms)


def seen(line, owners=None, version=3):
    return {t["token_id"]: t["hmac"] for t in line.ask("DescribeDelegationToken", version, owners=owners)["tokens"]}


def topics(line):
    """None: the connection has ended."""
    try:
        return [t["name"] for t in line.ask("Metadata", 1, topics=None)["topics"]]
    except (OSError, Failed):
        return None


def is_refused(line):
    return line.login["error_code"] == LOGIN_FAILED


@test
def a_token_is_its_owner_at_every_broker_and_after_a_restart():
    with Secure(2, conf=ON) as c:
        for topic in "hers", "other":
            c.weir("topics", "create", topic)
        c.weir("acls", "allow", "alice", "read", "topics/hers")
        token = create(user(c, "alice"))
        expect_eq([token[f"{end}_timestamp_ms"] - token["issue_timestamp_ms"] for end in ("expiry", "max")],
                  [DAY_MS, 7 * DAY_MS], "how long it lasts")
        for node in 101, 2:
            c.restart(node)
        for broker, bits in (1, 256), (2, 512):
            line = delegate(c, token, broker=broker, bits=bits)
            expect(0 < line.login["session_lifetime_ms"] <= DAY_MS, f"a session that ends with the token: {line.login}")
            expect_eq(topics(line), ["hers"], "what the token lets see")
        for got in create(line), renew(line, token, 1), expire(line, token, 1), line.ask("DescribeDelegationToken", 3, owners=None):
            expect_eq(got["error_code"], NOT_ALLOWED, "tokens, for who came with one")
        expect(is_refused(delegate(c, {**token, "hmac": token["hmac"][:16] + bytes(48)})), "a wrong HMAC lets in")
        expect(is_refused(LoggedIn(c, token["token_id"], password_of(token))), "a token is taken for a user")
        expect(is_refused(LoggedIn(c, "alice", PASSWORD, ",tokenauth=true")), "a user is taken for a token")

        with open(c.path("client.properties")) as old, open(c.path("token.properties"), "w") as f:
            f.write(f'{old.read()}sasl.jaas.config=ScramLoginModule required username="{token["token_id"]}" '
                    f'password="{password_of(token)}" tokenauth="true";\n')
        expect_eq([t["topic"] for t in c.json("topics", "list", "--command-config", f.name)["items"]], ["hers"], "weir with it")
        expect(f"delegation token {token['token_id']} added" in c.weir("events", "--type", "user").stdout, "no event")
        shown = c.weir("metadata", "log", "dump").stdout + c.weir("configs", "get", "brokers/1", "--all").stdout + c.log_text(1)
        expect(SECRET not in shown and password_of(token) not in shown, "a secret is shown")

        with open(os.path.join(c.brokers[2]["dir"], "broker.properties"), "a") as f:
            f.write("delegation.token.secret.key=another\n")
        c.restart(2)
        expect(is_refused(delegate(c, token, broker=2)), "a token outlives its secret")


@test
def tokens_of_others_need_a_right():
    with Secure(1, conf=ON) as c:
        alice, bob, carol, dave = (user(c, name) for name in ("alice", "bob", "carol", "dave"))
        token = create(alice, renewers=named("bob"))
        one = {token["token_id"]: token["hmac"]}
        for v in range(4):
            expect_eq([seen(who, version=v) for who in (alice, bob, carol)], [one, one, {}], f"who sees it in version {v}")
            expect_eq(create(alice, v, renewers=named("x", "Group"))["error_code"], NO_USER, "a renewer that is no user")
        expect_eq([seen(bob, of) for of in (named("alice"), named("carol"), [])], [one, {}, {}], "those of some owners")
        c.weir("acls", "allow", "carol", "describe", f"tokens/{token['token_id']}")
        c.weir("acls", "allow", "dave", "describe-tokens", "users/User:alice")
        expect_eq([seen(carol), seen(dave)], [one, one], "with a right to the token, or to its owner")
        expect_eq([renew(who, token, -1)["error_code"] for who in (alice, bob, carol)], [0, 0, NOT_HIS], "who renews it")

        hers = {"owner_principal_type": "User", "owner_principal_name": "alice"}
        expect_eq(create(carol, **hers)["error_code"], NO_RIGHT, "a token of somebody else")
        way_out = "acls allow User:carol create-tokens users/User:alice"
        wait_for(lambda: way_out in c.log_text(1), 10, "the way out in the log")
        c.weir(*way_out.split())
        made = create(carol, **hers)
        expect_eq((made["principal_name"], made["token_requester_principal_name"]), ("alice", "carol"), "whose it is")
        c.weir("users", "remove", "carol", "--yes")
        expect_eq(seen(alice), one, "tokens when who asked for one is removed")


@test
def connections_end_with_their_token():
    with Secure(1, conf=ON) as c:
        alice = user(c, "alice")
        removed, shortened, kept = tokens = [create(alice) for _ in range(3)]
        lines = [delegate(c, t) for t in tokens]
        expect_eq([topics(line) for line in lines], [[], [], []], "who is served")
        expire(alice, removed, -1)
        expire(alice, shortened, 0)
        expect_eq(expire(alice, kept, 2**63 - 1)["expiry_timestamp_ms"], kept["max_timestamp_ms"], "the latest end")
        wait_for(lambda: [topics(line) for line in lines] == [None, None, []], 10, "two connections to end")
        expect_eq([is_refused(delegate(c, t)) for t in tokens], [True, True, False], "who is refused")
        expect_eq([renew(alice, t, 1000)["error_code"] for t in (removed, shortened, {"hmac": b""})],
                  [NOT_FOUND, EXPIRED, NOT_FOUND], "renewals that come too late")
        c.weir("users", "remove", "alice", "--yes")
        wait_for(lambda: topics(lines[2]) is None, 10, "the connection to end with the token's owner")
        expect(is_refused(delegate(c, kept)), "a token outlives its owner")


@test
def tokens_need_a_secret_and_a_name():
    with Secure(1) as c:
        expect_eq(create(user(c, "alice"))["error_code"], DISABLED, "without a secret")
        wait_for(lambda: "set delegation.token.secret.key" in c.log_text(1), 10, "the way out in the log")
    with Cluster(1, conf=ON) as c:
        expect_eq(call(c, "CreateDelegationToken", 3, renewers=[])["error_code"], NOT_ALLOWED, "without a login")


if __name__ == "__main__":
    main()
