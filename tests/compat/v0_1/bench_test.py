"""Flags and JSON fields of `shardbusctl bench` 0.1.0, with runs too small to measure anything."""

import json
import shlex

import pytest

from .harness import BIN, SHARDBUSD, check_shape, fields, run

QUANTILES = "p50_us p90_us p99_us p999_us max_us"
COUNTS = fields(int, "asks replies errors duplicates out_of_order")
ROUND = {**COUNTS, **fields(float, f"wall_ms rss_mb {QUANTILES}")}
ASKS = {**ROUND, **fields(float, "asks_per_s cpu_us_per_ask")}
SETUP = {"layout": str, "route": str, "skew": float,
         **fields(int, "nodes senders entities payload workers rounds")}
THROUGHPUT = {**SETUP, "bench": "throughput", "blocking": bool, "window": int}
LATENCY = {**SETUP, **ASKS, "bench": "latency", "not_sent": int,
           **fields(float, "rate late_p99_us")}


def ratios(names):
    return {name + end: float for name in names.split() for end in ("", "_min", "_max")}


BUSY = {**ratios("p50_ratio_busy p99_ratio_busy"),
        **{f"busy_{name}": float for name in QUANTILES.split()}}
FLOOR = {**ratios("cpu_ratio_to_floor rate_ratio_to_floor p50_ratio_to_floor p99_ratio_to_floor"),
         **fields(float, "floor_asks_per_s floor_cpu_us floor_p50_us floor_p99_us")}


def bench(command, **options):
    done = run(BIN / "shardbusctl", "bench", *command.split(), "--json", **options)
    return json.loads(done.stdout)


@pytest.mark.parametrize("flags, expected", [
    ("--shards 4",
     {**ASKS, "layout": "inprocess", "route": "node", "nodes": 3, "senders": 3, "entities": 1000,
      "payload": 40, "workers": 0, "window": 1024, "rounds": 1, "blocking": False}),
    ("--layout inprocess --nodes 1 --senders one --tells --skew zipf --workers 1 --rounds 2",
     {**ROUND, "tells": int, "lost": 0, "tells_per_s": float, "cpu_us_per_tell": float,
      "window": 8192, "workers": 1, "rounds": 2}),
    ("--layout local --blocking --threads 2 --skew 0.5 --payload 16 --entities 4 --busy 1",
     {**ASKS, "blocking": True, "skew": 0.5, "payload": 16, "entities": 4}),
    ("--layout processes --nodes 1 --route any --clients 2 --window 8 --floor --rounds 1",
     {**ASKS, **FLOOR, "route": "any", "senders": 2, "window": 8}),
], ids=["defaults", "tells", "blocking", "floor"])
def test_throughput(flags, expected):
    check_shape(bench(f"throughput --asks 300 {flags}"), {**THROUGHPUT, **expected})


def test_throughput_of_a_running_cluster(broker):
    check_shape(bench(f"throughput --node {broker.address} --asks 100 --skew uniform"),
                {**THROUGHPUT, **ASKS, "layout": "running", "route": "smart", "replies": 100})


def test_latency():
    check_shape(bench("latency --layout inprocess --nodes 1 --senders all --shards 4 --workers 0 "
                      "--entities 4 --skew 0 --payload 16 --rate 200 --spacing fixed "
                      "--seconds 0.1 --rounds 1 --busy 1"),
                {**LATENCY, **BUSY, "spacing": "fixed"})


def test_latency_of_a_running_cluster(broker):
    check_shape(bench(f"latency --node {broker.address} --route smart --clients 1 "
                      "--spacing poisson --seconds 0.1"),
                {**LATENCY, "spacing": "poisson", "capacity_per_s": float})


def test_memory_with_the_broker_that_the_environment_names(tmp_path):
    wrapper = tmp_path / "wrapper"
    wrapper.write_text(f'#!/bin/sh\n: >"$0.used"\nexec {shlex.quote(str(SHARDBUSD))} "$@"\n')
    wrapper.chmod(0o755)
    result = bench("memory --nodes 1 --seconds 0.1 --clients 2 --entities 10",
                   env={"SHARDBUSD": wrapper})
    check_shape(result, {
        "bench": "memory", "nodes": 1, "clients": 2, "entities": 10,
        **fields(float, """idle_cpu_percent idle_rss_mb kib_per_client kib_per_client_at_home
            bytes_per_entity entities_rss_mb""")})
    assert (tmp_path / "wrapper.used").exists()


def test_gossip():
    check_shape(bench("gossip --nodes 2 --seconds 0.1"), {
        **ASKS, "bench": "gossip", "nodes": 2, "seconds": 0.1,
        **fields(float, """idle_bytes_per_s idle_messages_per_s loaded_bytes_per_s
            loaded_messages_per_s""")})


def test_handoff():
    result = bench("handoff --messages 200 --moves 2 --joins 0 --nodes 2 --shards 4 --entities 2 "
                   "--window 8 --frozen-clients 0 --rate 2000 --seed 2")
    check_shape(result, {
        **COUNTS, "bench": "handoff", "nodes": 2, "shards": 4, "entities_per_shard": 2, "moves": 2,
        **fields(int, "frozen_clients messages joins leaves moved_entities lost pauses"),
        **fields(float, "pause_p50_ms pause_p99_ms pause_max_ms wall_ms")})


def test_failover():
    check_shape(bench("failover --runs 1 --nodes 3 --entities 30 --window 1 --signal kill"), {
        "bench": "failover", "runs": 1, "signal": "kill", "nodes": 3, "entities": 30, "window": 1,
        "other_errors": dict, **fields(int, "asks unknown_outcome unanswered lost_acknowledged"),
        **fields(float, "p50_ms max_ms first_ack_ms stall_ms max_ask_ms")})
    # Detecting a paused broker takes seconds, so this value is only parsed.
    run(BIN / "shardbusctl", "bench", "failover", "--signal", "stop", "--help")
