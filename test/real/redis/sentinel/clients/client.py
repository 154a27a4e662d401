"""Writes a key for each line of its input, with redis-py as a client of Sentinel.

Usage: client.py CA PORT...
"""

import sys
import time

from redis.exceptions import ConnectionError
from redis.sentinel import Sentinel

login = dict(username="jobs", password="PASSWORD", ssl=True, ssl_ca_certs=sys.argv[1])
nodes = [("127.0.0.1", int(port)) for port in sys.argv[2:]]
sentinel = Sentinel(nodes, sentinel_kwargs=login, **login)
master, replica = sentinel.master_for("listed"), sentinel.slave_for("listed")
for line in sys.stdin:
    key = line.strip()
    while True:
        try:
            master.set(key, "redis-py")
            assert replica.exists(key)
            break
        except ConnectionError:
            time.sleep(0.2)
    print("done", key, flush=True)
