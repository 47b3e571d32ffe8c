"""confluent.py - an application on confluent-kafka; story.py says what it does."""
import sys
import time

from conf import CONF, ROLE, follow
from confluent_kafka import Consumer, KafkaException, Producer

OPTIONS = {"bootstrap.servers": ",".join(CONF["servers"])}
if CONF.get("mechanism"):
    OPTIONS.update({"security.protocol": "SASL_SSL", "ssl.ca.location": CONF["ca"], "sasl.mechanism": CONF["mechanism"],
                    "sasl.username": CONF["user"], "sasl.password": CONF["password"]})
if CONF.get("mechanism") == "OAUTHBEARER":
    OPTIONS["oauth_cb"] = lambda _: (CONF["password"], time.time() + 600)
if CONF.get("pem"):
    OPTIONS.update({"security.protocol": "SSL", "ssl.ca.location": CONF["ca"], "ssl.certificate.location": CONF["pem"],
                    "ssl.key.location": CONF["pem"]})


def must(error, _=None):
    if error:
        raise KafkaException(error)


def write():
    p = Producer(OPTIONS)
    for line in sys.stdin:
        p.produce(CONF["topic"], key=line.strip(), value=line.strip(), on_delivery=must)
    must(p.flush(30) and "records are left")


def read():
    c = Consumer({"group.id": CONF["group"], "group.protocol": CONF["protocol"], "enable.auto.commit": False,
                  "auto.offset.reset": "earliest", **OPTIONS})
    c.subscribe([CONF["topic"]])

    def poll():
        records = c.consume(100, 0.1)
        for r in records:
            must(r.error())
        return [r.value() for r in records]
    follow(poll, lambda: c.commit(asynchronous=False), lambda: sorted(p.partition for p in c.assignment()))
    c.close()


{"write": write, "read": read}[ROLE]()
