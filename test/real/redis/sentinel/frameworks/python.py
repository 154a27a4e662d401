"""Django's cache or Celery's results. Each line of the input is an action and a name.

Usage: python.py django|celery
"""

import sys


def django():
    from django.core.cache import cache

    return {
        "store": lambda name: cache.set(name, [name], 3600),
        "find": lambda name: cache.get(name) == [name],
        "clear": lambda name: cache.clear() or name not in cache,
    }


def celery():
    from tasks import add, app

    return {
        "store": lambda name: add.apply_async((1, 2), task_id=name).get() == 3,
        "find": lambda name: app.backend.get_task_meta(name, cache=False)["result"] == 3,
    }


actions = {"django": django, "celery": celery}[sys.argv[1]]()
for line in sys.stdin:
    action, name = line.split()
    assert actions[action](name), line
    print("done", action, name, flush=True)
