"""Uses the scheduler's HTTP interface to list regions, and to move leaders while the checks run."""

import asyncio
import json
import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from http.client import HTTPConnection

MOVE_INTERVAL_SECONDS = 0.4
POLL_INTERVAL_SECONDS = 0.05
HTTP_TIMEOUT_SECONDS = 30
# Several heartbeats of a region; see ../cluster.ts.
REPORT_TIMEOUT_SECONDS = 10


def encoded(key):
    """Returns the memcomparable form, in which region borders hold the keys of transactions."""
    groups = [key[at : at + 8] for at in range(0, len(key) + 1, 8)]
    return b"".join(group.ljust(8, b"\0") + bytes([247 + len(group)]) for group in groups)


class Cluster:
    def __init__(self, address):
        self.address = address

    def regions(self):
        status, body = self._call("GET", "regions")
        if status != 200:
            raise RuntimeError(f"the scheduler answered {status} to the list of regions: {body}")
        return json.loads(body)["regions"]

    def layout(self):
        return [(region["id"], region["epoch"], region.get("leader")) for region in self.regions()]

    async def changes_from(self, layout):
        """Returns whether the scheduler soon reports another layout."""
        deadline = time.monotonic() + REPORT_TIMEOUT_SECONDS
        while self.layout() == layout:
            if time.monotonic() > deadline:
                return False
            await asyncio.sleep(POLL_INTERVAL_SECONDS)
        return True

    async def await_border(self, start, end):
        """Returns when a region begins between the two keys. The timeout of the group ends the wait."""
        while not any(start < bytes.fromhex(region["start_key"]) < end for region in self.regions()):
            await asyncio.sleep(POLL_INTERVAL_SECONDS)

    @contextmanager
    def moving_leaders(self):
        """Transfers the leaders of random regions during the block."""
        is_over, accepted, chance = threading.Event(), [], random.Random(1)

        def move():
            while not is_over.wait(MOVE_INTERVAL_SECONDS):
                region = chance.choice(self.regions())
                store = chance.choice(region["peers"])["store_id"]
                transfer = {"name": "transfer-leader", "region_id": region["id"], "to_store_id": store}
                is_leader = store == region.get("leader", {}).get("store_id")
                # The scheduler refuses a transfer while the region has another operator.
                if not is_leader and self._call("POST", "operators", json.dumps(transfer))[0] == 200:
                    accepted.append(transfer)

        with ThreadPoolExecutor() as pool:
            moving = pool.submit(move)
            try:
                yield
            finally:
                is_over.set()
            moving.result()
        print(f"regions: {len(self.regions())}, leader transfers asked: {len(accepted)}")

    def _call(self, method, path, body=None):
        connection = HTTPConnection(self.address, timeout=HTTP_TIMEOUT_SECONDS)
        try:
            connection.request(method, f"/pd/api/v1/{path}", body)
            response = connection.getresponse()
            return response.status, response.read()
        finally:
            connection.close()
