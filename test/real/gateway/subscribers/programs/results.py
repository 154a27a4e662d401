"""Celery with default settings, whose tasks return numbers. ../listeners.ts describes its output.

Usage: results.py URL PAUSE_MS celery|worker
"""

import itertools
import sys
import time

from celery import Celery

url, pause_ms, role = sys.argv[1:]
app = Celery("results", broker=url, backend=url)


@app.task
def echo(number):
    # `get` reads the result's key once, and then waits for a message. It must not find the key.
    time.sleep(int(pause_ms) / 1000)
    return number


if role == "worker":
    app.worker_main(["worker", "--concurrency", "1"])
else:
    for number in itertools.count(1):
        print("result", echo.delay(number).get())
