"""`ledger.py ADDRESS`: the Python client's writer for the ledger. ../LedgerWriter.ts describes orders and answers."""

import asyncio
import os
import sys

from tikv_client.asynchronous import TransactionClient

# The client wraps client-rust, and has its errors only as text. See `is_definite` in ../rust/src/ledger.rs.
DEFINITE = ("KeyError {", "Failed to resolve lock")


async def commit(client, locking, value, keys):
    txn, is_committing = None, False
    try:
        txn = await client.begin(locking == "pessimistic")
        for key in keys:
            await txn.put(key.encode(), value.encode())
        is_committing = True
        await txn.commit()
        return "acknowledged"
    except Exception as error:
        if is_committing and not any(text in str(error) for text in DEFINITE):
            return f"undetermined {error!r}"
        rollback = txn and await asyncio.gather(txn.rollback(), return_exceptions=True)
        return f"failed {error!r}, rollback: {rollback!r}"


async def answer(client, number, _commit, locking, value, *keys):
    print(f"ledger {number} {await commit(client, locking, value, keys)}", flush=True)


async def main(address):
    client = await TransactionClient.connect([address])
    print("ledger ready", flush=True)
    running = set()
    while line := await asyncio.to_thread(sys.stdin.readline):
        task = asyncio.create_task(answer(client, *line.split()))
        running.add(task)
        task.add_done_callback(running.discard)
    # This does not wait for the client's threads.
    os._exit(0)


asyncio.run(main(sys.argv[1]))
