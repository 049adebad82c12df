"""The job queue example combines stored tells, long polls and rejections with restarts."""

import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
import shardbus
from cluster import PATIENT, Cluster
from daemons import SOURCE
from postgres import Postgres
from waiting import wait_until

PATIENCE = 60
QUEUES = ("printing", "mail", "scans")


def start_worker(site, node):
    addresses = [one.address for one in (node, *site.others(node))]
    worker = site.spawn(sys.executable, SOURCE / "examples/job_queue/jobs.py", *addresses,
                        ready=False)
    pid = str(worker.process.pid)
    wait_until(lambda: pid in site.ctl("workers").stdout, "it has attached", PATIENCE)
    return worker


def produce(queue, restarted):
    jobs = []
    while not restarted.wait(0.1):
        jobs.append(f"job {len(jobs)}")
        queue.enqueue("add", jobs[-1])
        with pytest.raises(shardbus.Rejected, match="no_job"):
            queue.ask("finish", "a stranger")
    return jobs


def consume(queue, consumer, producer):
    jobs = []
    while (job := queue.ask("take", consumer)) != "go home":
        if job:
            jobs.append(job)
            queue.ask("finish", consumer)
        elif producer.done():
            queue.enqueue("add", "go home")
    return jobs


@pytest.mark.parametrize("rounds", [1, pytest.param(10, marks=pytest.mark.full)])
def test_each_job_is_done_once_and_no_call_fails_through_restarts(rounds):
    with (Postgres() as server,
          Cluster(*PATIENT, "--leave-timeout=60s", "--store", server.url, fixed=True) as site):
        workers = {node: start_worker(site, node) for node in site.start("a", "b")}
        site.wait(types=["jobs"])
        client = site.enter_context(shardbus.connect([n.address for n in site], timeout=PATIENCE))
        pool, restarted, teams = site.enter_context(ThreadPoolExecutor(9)), threading.Event(), {}
        site.callback(restarted.set)
        for queue in (client.entity("jobs", name) for name in QUEUES):
            producer = pool.submit(produce, queue, restarted)
            teams[producer] = [pool.submit(consume, queue, name, producer) for name in "xy"]
        for node in list(site) * rounds:
            assert node.stop() == 0
            node.start()
            site.wait(2)
            old, workers[node] = workers[node], start_worker(site, node)
            old.terminate()
            assert old.wait() == 0
        restarted.set()
        for producer, consumers in teams.items():
            done = [job for consumer in consumers for job in consumer.result()]
            assert done and sorted(done) == sorted(producer.result())
