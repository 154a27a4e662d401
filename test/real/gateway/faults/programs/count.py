"""redis-py with default settings, which counts in several ways. ../users.ts describes its output.

Usage: count.py URL PAUSE_MS FORM...
"""

import itertools
import os
import sys
import threading
import time

import redis

url, pause_ms, *forms = sys.argv[1:]
LIST = "redis-py:list"


def step(form, client, key, turn):
    """Returns the next numbers of this form."""
    match form:
        case "single":
            return [client.incr(key)]
        case "pipeline":
            commands = client.pipeline(transaction=False).incr(key).get(key).incr(key).incr(key)
            first, read, _, third = commands.execute()
            return [first, int(read) + 1, third]
        case "multi":
            return client.pipeline().incr(key).incr(key).execute()
        case "watch":
            return client.transaction(lambda it: (it.get(key), it.multi(), it.incr(key)), key)
        case "overwrite":
            read = client.get(key)
            client.set(key, turn)
            return [int(read or 0) + 1]
        case "push":
            client.rpush(LIST, turn)
            return [turn]
        case "pop":
            return [int(client.blpop(LIST)[1])]


def count(form):
    client = redis.from_url(url)
    for turn in itertools.count(1):
        began = time.monotonic()
        try:
            results = step(form, client, f"redis-py:{form}", turn)
        except redis.RedisError as error:
            results = [repr(error)]
        took_ms = round((time.monotonic() - began) * 1000)
        for result in results:
            os.write(1, f"{form} {took_ms} {result}\n".encode())
        if form != "pop":
            time.sleep(int(pause_ms) / 1000)


for form in forms:
    threading.Thread(target=count, args=[form]).start()
