"""redis-py as a client of the matrix, with default settings. ../users.ts describes its input and output.

Usage: client.py plain|cluster|sentinel PORT...
"""

import logging
import sys
import threading
import time
from collections import defaultdict
from contextlib import suppress

from redis import Redis
from redis.cluster import ClusterNode, RedisCluster
from redis.exceptions import ConnectionError, RedisError
from redis.sentinel import Sentinel

logging.disable(logging.CRITICAL)  # redis-py logs the errors from which it recovers
kind = sys.argv[1]
nodes = [("127.0.0.1", int(port)) for port in sys.argv[2:]]


def say(line):
    sys.stdout.write(line.replace("\n", " ") + "\n")
    sys.stdout.flush()


def connect():
    if kind == "cluster":
        return RedisCluster(startup_nodes=[ClusterNode(*node) for node in nodes])
    return Sentinel(nodes).master_for("mymaster") if kind == "sentinel" else Redis(*nodes[0])


def listen(subscriber):
    while True:
        try:
            # Unlike this method, listen() of redis-py 4.3 never connects again.
            if message := subscriber.get_message(timeout=1):
                say(f"heard {message['data'].decode()}")
        except ConnectionError:
            time.sleep(0.2)


def increment(client, key, form):
    if form == "single":
        return client.incr(key)
    if form == "overwrite":
        with suppress(RedisError):
            client.set(key, -1)
        return client.set(key, 1)
    if form == "watch":
        with client.pipeline() as guarded:
            guarded.watch(key)
            guarded.get(key)
            guarded.multi()
            return guarded.incr(key).execute()
    commands = client.pipeline(transaction=form == "multi").get(key).publish("other", key).incr(key)
    if isinstance(reply := commands.execute(raise_on_error=False)[-1], Exception):
        raise reply


def run(part, key, form):
    try:
        increment(connect() if part == "new" else long_lived[part], key, form)
        say(f"done {key}")
    except Exception as error:
        say(f"failed {key} {type(error).__name__}: {error}")


long_lived = defaultdict(connect, old=connect())
subscriber = connect().pubsub(ignore_subscribe_messages=True)
subscriber.subscribe("news")
threading.Thread(target=listen, args=[subscriber], daemon=True).start()
for line in sys.stdin:
    threading.Thread(target=run, args=line.split(), daemon=True).start()
