"""`deaths.py ADDRESS die|read NAME...`: the Python client's part in ../deaths.ts."""

import os
import sys

from tikv_client import TransactionClient

address, action, *names = sys.argv[1:]
pairs = [(f"{side}/{name}", name) for name in names for side in "za"]
client = TransactionClient.connect([address])
if action == "die":
    txn = client.begin(pessimistic=False)
    for key, value in pairs:
        txn.put(key.encode(), value.encode())
    txn.commit()
    print("committed", flush=True)
else:
    snapshot = client.snapshot(client.current_timestamp(), pessimistic=False)
    for key, _ in pairs:
        print(f"{key}={(snapshot.get(key.encode()) or b'').decode()}", flush=True)
# This does not wait for the client's threads.
os._exit(0)
