# python client.py NAME PAUSE_MS: see ../load.ts. SETTING is the code that connects the client.
import itertools, os, sys, time
import redis

name, pause_ms = sys.argv[1:]
url, setting = os.environ['REDIS_URL'], os.environ['SETTING']
if name == 'Celery':
    from tasks import job
    write = job.delay
elif name == 'RQ':
    from rq import Queue
    queue = Queue(connection=redis.from_url(url + setting))
    write = lambda n: queue.enqueue(print, 'done', n)
else:
    client = eval(setting)
    write = lambda n: client.rpush(name, n)

for n in itertools.count():
    try:
        write(n)
        print('ok', n)
    except redis.RedisError as error:
        print('failed', n, error)
    time.sleep(int(pause_ms) / 1000)
