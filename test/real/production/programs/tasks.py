import os
from celery import Celery

app = Celery('tasks', broker=os.environ['REDIS_URL'] + os.environ['SETTING'])

@app.task
def job(n):
    os.write(1, f'done {n}\n'.encode())
