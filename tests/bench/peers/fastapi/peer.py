"""Durable counters with one SQL statement for each request: peer.py PORT DATABASE_URL."""

import contextlib
import socket
import sys

import asyncpg
import uvicorn
from fastapi import FastAPI
from pydantic import BaseModel

ADD = """INSERT INTO counters VALUES ($1, $2)
         ON CONFLICT (id) DO UPDATE SET total = counters.total + $2 RETURNING total"""


class Add(BaseModel):
    amount: int


async def keep_session(_connection):
    """By default the pool resets a connection after each use, which is a second round trip."""


@contextlib.asynccontextmanager
async def lifespan(application):
    async with asyncpg.create_pool(sys.argv[2], min_size=20, max_size=20,
                                   reset=keep_session) as application.state.pool:
        print("ready", flush=True)
        yield


app = FastAPI(lifespan=lifespan)


@app.post("/counter/{key}/add")
async def add(key: str, body: Add) -> int:
    return await app.state.pool.fetchval(ADD, key, body.amount)


if __name__ == "__main__":
    listener = socket.create_server(("127.0.0.1", int(sys.argv[1])), reuse_port=True)
    uvicorn.Server(uvicorn.Config(app, log_level="warning", access_log=False)).run([listener])
