#!/usr/bin/env python3
"""app_streams.py - Kafka Streams' word count, exactly once.  kafka_streams.py adds failures."""
from apps.story import Cluster, expect_eq, main, test
from kafka_streams import WORDS, Count
from lib.cluster import NEVER_FENCED
from lib.mirror import CONF


@test
def streams_counts_exactly_once_and_restores_its_state():
    """The second instance has no local state.  As the same static member, it need not wait for the first one's session."""
    with Cluster(1, CONF, NEVER_FENCED) as c:
        count = Count(c)
        for n in (1, 2):
            count.write(10)
            with count.instance(n, "exactly_once_v2", group_instance_id="counter", transaction_timeout_ms=300000) as instance:
                count.wait()
                instance.end()
        expect_eq(count.counts(), {word: list(range(1, 21)) for word in WORDS}, "the counts")


main()
