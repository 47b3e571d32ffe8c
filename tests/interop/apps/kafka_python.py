"""kafka_python.py - an application on kafka-python; story.py says what it does."""
import sys

from conf import CONF, ROLE, follow
from kafka import KafkaConsumer, KafkaProducer
from kafka.net.sasl.oauth import AbstractTokenProvider


class Token(AbstractTokenProvider):
    def token(self):
        return CONF["password"]


OPTIONS = {"bootstrap_servers": CONF["servers"]}
if CONF.get("mechanism"):
    OPTIONS.update(security_protocol="SASL_SSL", ssl_cafile=CONF["ca"], sasl_mechanism=CONF["mechanism"],
                   sasl_plain_username=CONF["user"], sasl_plain_password=CONF["password"], sasl_oauth_token_provider=Token())
if CONF.get("pem"):
    OPTIONS.update(security_protocol="SSL", ssl_cafile=CONF["ca"], ssl_certfile=CONF["pem"], ssl_keyfile=CONF["pem"])


def write():
    p = KafkaProducer(acks="all", **OPTIONS)
    sent = [p.send(CONF["topic"], key=line.strip().encode(), value=line.strip().encode()) for line in sys.stdin]
    p.flush()
    for s in sent:
        s.get(0)
    p.close()


def read():
    c = KafkaConsumer(CONF["topic"], group_id=CONF["group"], enable_auto_commit=False, auto_offset_reset="earliest",
                      **OPTIONS)
    follow(lambda: [r.value for records in c.poll(timeout_ms=100).values() for r in records], c.commit,
           lambda: sorted(p.partition for p in c.assignment()))
    c.close()


{"write": write, "read": read}[ROLE]()
