"""Reports counters through a plain PUSH socket: meter.py ADDRESS DEVICE SITE WH..."""

import sys

import msgpack
import zmq

address, device, site, *counters = sys.argv[1:]
# The end of the context waits until all is sent.
with zmq.Context() as context, context.socket(zmq.PUSH) as socket:
    socket.connect(address)
    for counter in counters:
        reading = msgpack.packb({"site": site, "counter_wh": int(counter)})
        socket.send_multipart([b"device", device.encode(), b"report", reading])
