"""Drives a running cluster through TiKV's Python client, while regions split and leaders move.

Usage: `main.py ADDRESS raw|transactions|failover`. Prints one line for each group of checks, and then
`N passed, N failed`. The checks use the asynchronous client. The synchronous client only wraps it, and the example
in docs/guide/test.md uses that one.
"""

import asyncio
import atexit
import sys
import time
from importlib.metadata import version

import failover
import raw
import transactions
from cluster import Cluster
from suite import Suite

PROGRAMS = {"raw": raw.run, "transactions": transactions.run, "failover": failover.run}

# The client's threads can crash Python if it exits directly after a call.
atexit.register(time.sleep, 0.3)


async def main(address, program):
    print(f"tikv-client {version('tikv-client')}")
    suite = Suite(Cluster(address), program)
    await PROGRAMS[program](suite)
    return suite.finish()


if __name__ == "__main__":
    if len(sys.argv) != 3 or sys.argv[2] not in PROGRAMS:
        sys.exit(f"usage: main.py ADDRESS {'|'.join(PROGRAMS)}")
    sys.exit(0 if asyncio.run(main(*sys.argv[1:])) else 1)
