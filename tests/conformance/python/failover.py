"""Writes while the node of the leader is killed; see ../failover.ts."""

import asyncio
import sys
import threading
import time

from tikv_client.asynchronous import TransactionClient
from transactions import now, write

WRITES_BEFORE_AND_AFTER = 20
WRITE_INTERVAL_SECONDS = 0.01


async def write_through_kill(suite):
    client = await TransactionClient.connect([suite.cluster.address])
    # Standard input ends when the node is dead.
    input_reader = threading.Thread(target=sys.stdin.read, daemon=True)
    input_reader.start()
    written, written_after_kill, failures = 0, 0, 0
    longest_pause, last_write = 0, time.monotonic()
    while written_after_kill < WRITES_BEFORE_AND_AFTER:
        await asyncio.sleep(WRITE_INTERVAL_SECONDS)
        is_after_kill = not input_reader.is_alive()
        try:
            await write(client, suite.pairs([written]))
        except Exception as error:
            failures += 1
            print(repr(error)[:200], file=sys.stderr)
            continue
        written += 1
        written_after_kill += is_after_kill
        if written == WRITES_BEFORE_AND_AFTER:
            print("ready", flush=True)
        elif written > WRITES_BEFORE_AND_AFTER:
            longest_pause = max(longest_pause, time.monotonic() - last_write)
        last_write = time.monotonic()
    print(f"pause {longest_pause * 1000:.0f} ms, failed transactions: {failures}")
    snapshot = await now(client)
    for i in range(written):
        suite.equal(await snapshot.get(suite.key(i)), suite.value(i), f"write {i}")


async def run(suite):
    await suite.group("failover", write_through_kill(suite))
