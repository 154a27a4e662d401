"""Runs the commands that arrive as lines of JSON, with redis-py as a client of Redis Cluster.

Usage: client.py CA_FILE USER PASSWORD PORT...
"""

import json
import logging
import sys

import redis.cluster
from redis.cluster import ClusterNode, RedisCluster
from redis.exceptions import ClusterDownError, MovedError

logging.disable(logging.CRITICAL)  # redis-py logs the errors from which it recovers


def transaction(client, commands):
    if hasattr(redis.cluster, "TransactionStrategy"):
        pipeline = client.pipeline(transaction=True)
    else:
        # Before version 6, transactions need the client of the primary.
        node = client.get_node_from_key(commands[0][1])
        pipeline = client.get_redis_connection(node).pipeline(transaction=True)
    for command in commands:
        pipeline.execute_command(*command)
    try:
        return pipeline.execute()
    except (ClusterDownError, MovedError):
        client.nodes_manager.initialize()
        raise


def main():
    ca_file, username, password, *ports = sys.argv[1:]
    client = RedisCluster(
        startup_nodes=[ClusterNode("127.0.0.1", int(port)) for port in ports],
        ssl=True,
        ssl_ca_certs=ca_file,
        username=username,
        password=password,
        decode_responses=True,
    )
    for line in sys.stdin:
        commands = json.loads(line)
        try:
            if len(commands) == 1:
                reply = client.execute_command(*commands[0])
            else:
                reply = transaction(client, commands)
            answer = {"reply": reply}
        except Exception as error:
            answer = {"error": f"{type(error).__name__}: {error}"}
        print(json.dumps(answer), flush=True)


main()
