"""Shows the events of all sites through a plain SUB socket: dashboard.py ADDRESS"""

import sys

import msgpack
import zmq

socket = zmq.Context().socket(zmq.SUB)
socket.connect(sys.argv[1])
socket.subscribe("site/")
socket.subscribe("$heartbeat/site/")
run, count = None, 0
while True:
    topic, header, body = socket.recv_multipart()
    value = msgpack.unpackb(body)
    if topic.startswith(b"site/"):
        count += 1
        print(repr(topic[5:-1].decode(errors="replace")), value, flush=True)
    elif (header, value) != (run, count):
        print("events may be missing; `audit` has them all" if run else "connected", flush=True)
        run, count = header, value
