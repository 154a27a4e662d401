"""redis-py with default settings, which hears its own numbers. ../listeners.ts describes its output.

Usage: listen.py URL PAUSE_MS NAME
"""

import itertools
import sys
import time

import redis

url, pause_ms, name = sys.argv[1:]
CHANNEL = f"{name}:numbers"

client = redis.from_url(url, decode_responses=True)
pubsub = client.pubsub()
has_shards = hasattr(pubsub, "ssubscribe")


def show(stream):
    return lambda message: print(stream, message["data"])


pubsub.subscribe(**{CHANNEL: show("channel")})
pubsub.psubscribe(**{f"{name}:n*": show("pattern")})
if has_shards:
    pubsub.ssubscribe(**{CHANNEL: show("shard")})
for confirmation in itertools.islice(pubsub.listen(), 2 + has_shards):
    assert confirmation["type"].endswith("subscribe")
pubsub.run_in_thread(sleep_time=1, daemon=True)

for number in itertools.count(1):
    client.publish(CHANNEL, number)
    if has_shards:
        client.spublish(CHANNEL, number)
    time.sleep(int(pause_ms) / 1000)
