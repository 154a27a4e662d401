"""Adds a job for each line of its input, with the settings of docs/from-redis/job-queues.md.

Usage: produce.py celery|rq
"""

import sys
import time

from redis.exceptions import ConnectionError


def celery():
    from kombu.exceptions import OperationalError
    from tasks import mail

    return mail.delay, (ConnectionError, OperationalError)


def rq():
    import settings
    from rq import Queue
    from rq.cli.helpers import get_redis_from_config

    queue = Queue(connection=get_redis_from_config(vars(settings)))
    return lambda to: queue.enqueue("builtins.print", f"mail to {to}"), ConnectionError


add, lost_connection = {"celery": celery, "rq": rq}[sys.argv[1]]()
for line in sys.stdin:
    while True:
        try:
            add(line.strip())
            break
        except lost_connection:
            time.sleep(0.2)
    print("done", line.strip())
