"""Django's cache or Celery's results. Each line of the input is an action and a name.

Usage: python.py django|celery
"""

import sys
import time
from contextlib import suppress

import redis


def django():
    from django.core.cache import cache

    def resume(name):
        with suppress(redis.TimeoutError):
            cache.set(name, [name], 3600)
        return cache.set(name, [name], 3600)

    return {
        "resume": resume,
        "store": lambda name: cache.set(name, [name], 3600),
        "find": lambda name: cache.get(name) == [name],
        "clear": lambda name: cache.clear() or name not in cache,
    }


def celery():
    from tasks import add, app

    def resume(name):
        result = add.apply_async((1, 2), task_id=name)
        while not result.ready():
            time.sleep(0.2)
        return result.result == 3

    return {
        "resume": resume,
        "store": lambda name: add.apply_async((1, 2), task_id=name).get() == 3,
        "find": lambda name: app.backend.get_task_meta(name, cache=False)["result"] == 3,
    }


actions = {"django": django, "celery": celery}[sys.argv[1]]()
for line in sys.stdin:
    action, name = line.split()
    assert actions[action](name), line
    print("done", action, name, flush=True)
