"""A worker with the load-aware type "nap". usage: worker.py NODE_NAME SMOOTHING ADDRESS"""

import sys
import time

import shardbus

NODE, SMOOTHING, ADDRESS = sys.argv[1:]


@shardbus.host("nap", shards=48, placement="load-aware",
               rebalance=shardbus.RebalancePolicy(load_smoothing_seconds=int(SMOOTHING)))
class Nap:
    def __init__(self, context):
        pass

    def get(self, ms):
        began = time.monotonic()
        time.sleep(ms / 1000)
        return [NODE, time.monotonic() - began]


with shardbus.Worker([ADDRESS], [Nap], threads=16):
    print("ready", flush=True)
    sys.stdin.readline()
