"""Checks every method of the transactional client: commits, snapshots, conflicts, locks, scans and a bank."""

import asyncio
import random

from cluster import encoded
from tikv_client.asynchronous import TransactionClient

KEYS = 2000
BATCH = 200
ACCOUNTS = 20
START_BALANCE = 100
WORKERS = 4
TRANSFERS_PER_WORKER = 15
# Parts of the client's error texts.
CONFLICT = "WriteConflict {"
LOCKED = "Failed to resolve lock"


async def write(client, pairs, pessimistic=False):
    txn = await client.begin(pessimistic)
    for key, value in pairs:
        await txn.put(key, value)
    await txn.commit()


async def now(client):
    return client.snapshot(await client.current_timestamp(), False)


async def commits(suite, client, pessimistic):
    kept, deleted = suite.named(f"kept/{pessimistic}"), suite.named(f"deleted/{pessimistic}")
    await write(client, [(kept, b"old"), (deleted, b"old")], pessimistic)
    before = await now(client)
    txn = await client.begin(pessimistic)
    await txn.put(kept, b"new")
    await txn.delete(deleted)
    suite.equal(await txn.batch_get([kept, deleted]), [(kept, b"new")], "a transaction reads its own writes")
    suite.equal(await txn.key_exists(deleted), False, "a transaction sees its own delete")
    suite.equal(await (await now(client)).get(kept), b"old", "a write is invisible before the commit")
    await txn.commit()
    txn = await client.begin(pessimistic)
    await txn.put(kept, b"never")
    await txn.rollback()
    suite.equal(await (await now(client)).batch_get([kept, deleted]), [(kept, b"new")], "after commit and rollback")
    suite.equal(await before.get(kept), b"old", "an earlier snapshot keeps the old value")
    suite.equal(await before.key_exists(deleted), True, "an earlier snapshot keeps the deleted key")


async def conflicts(suite, client):
    key, other = suite.named("conflict"), suite.named("conflict/other")
    loser = await client.begin()
    await loser.put(key, b"loser")
    await loser.put(other, b"loser")
    await write(client, [(key, b"winner")])
    await suite.fails(loser.commit(), CONFLICT, "the second commit of a key")
    await loser.rollback()

    reader = await client.begin()
    await reader.lock_keys([key])
    await reader.put(other, b"reader")
    await write(client, [(key, b"changed")])
    await suite.fails(reader.commit(), CONFLICT, "a commit after a change of a key in lock_keys")
    await reader.rollback()

    inserter = await client.begin()
    await inserter.insert(key, b"again")
    await suite.fails(inserter.commit(), "AlreadyExist {", "an insert of an existing key")
    await inserter.rollback()
    suite.equal(await (await now(client)).batch_get([key, other]), [(key, b"changed")], "failed commits write nothing")


async def locks(suite, client):
    first, second = suite.named("lock/1"), suite.named("lock/2")
    holder = await client.begin(pessimistic=True)
    await write(client, [(first, b"1"), (second, b"2")])
    suite.equal(await holder.get_for_update(first), b"1", "get_for_update reads past the start of the transaction")
    suite.equal(await holder.batch_get_for_update([second]), [(second, b"2")], "batch_get_for_update")
    intruder = await client.begin()
    await intruder.put(second, b"intruder")
    await suite.fails(intruder.commit(), LOCKED, "a commit of a key that another transaction has locked")
    await intruder.rollback()
    await holder.put(second, b"holder")
    await holder.commit()
    suite.equal(await (await now(client)).get(second), b"holder", "the holder of the lock commits")


async def scans(suite, client):
    key = suite.key
    for start in range(0, KEYS, BATCH):
        await write(client, suite.pairs(range(start, start + BATCH)))
    await suite.cluster.await_border(encoded(key(0)), encoded(key(KEYS - 1)))
    everything = suite.pairs(range(KEYS))
    before = await now(client)
    txn = await client.begin()
    await txn.delete(key(0))
    await txn.put(key(KEYS - 1), b"last")
    changed = everything[1:-1] + [(key(KEYS - 1), b"last")]
    suite.equal(await txn.scan(key(0), key(KEYS), KEYS), changed, "a scan with the transaction's own writes")
    suite.equal(await txn.scan_keys(key(0), key(KEYS), 2), [key(1), key(2)], "scan_keys with a limit")
    await txn.commit()
    suite.equal(await (await now(client)).scan(key(0), key(KEYS), KEYS), changed, "a commit in two regions")
    suite.equal(await before.scan(key(0), key(KEYS), KEYS), everything, "a scan of an earlier snapshot")
    found = await before.scan_keys(key(0), key(KEYS - 1), KEYS, include_start=False, include_end=True)
    suite.equal(found, [key(i) for i in range(1, KEYS)], "a scan without its start and with its end")


async def bank(suite, client):
    """Workers move money at the same time. At the end each balance must match the confirmed transfers."""
    accounts = [suite.key(i * KEYS // ACCOUNTS) + b"/account" for i in range(ACCOUNTS)]
    expected = dict.fromkeys(accounts, START_BALANCE)
    await write(client, [(account, b"%d" % START_BALANCE) for account in accounts])
    retries = []

    async def try_transfer(changes, pessimistic):
        txn = await client.begin(pessimistic)
        try:
            for account, amount in changes:
                balance = await (txn.get_for_update(account) if pessimistic else txn.get(account))
                await txn.put(account, b"%d" % (int(balance) + amount))
            await txn.commit()
            return True
        except Exception as error:
            await txn.rollback()
            if CONFLICT not in str(error) and LOCKED not in str(error):
                raise
            retries.append(error)
            return False

    async def work(worker):
        chance = random.Random(worker)
        for _ in range(TRANSFERS_PER_WORKER):
            amount = chance.randint(1, 9)
            changes = sorted(zip(chance.sample(accounts, 2), [-amount, amount]))
            while not await try_transfer(changes, pessimistic=worker % 2 == 1):
                pass
            for account, change in changes:
                expected[account] += change

    await asyncio.gather(*map(work, range(WORKERS)))
    balances = dict(await (await now(client)).batch_get(accounts))
    for account in accounts:
        suite.equal(int(balances[account]), expected[account], f"the balance of {account}")
    print(f"transfers: {WORKERS * TRANSFERS_PER_WORKER} committed, {len(retries)} retried")


async def run(suite):
    client = await TransactionClient.connect([suite.cluster.address])
    with suite.cluster.moving_leaders():
        await suite.group("optimistic commits and snapshots", commits(suite, client, pessimistic=False))
        await suite.group("pessimistic commits and snapshots", commits(suite, client, pessimistic=True))
        await suite.group("conflicts", conflicts(suite, client))
        await suite.group("pessimistic locks", locks(suite, client))
        await suite.group("scans across regions", scans(suite, client))
        await suite.group("a bank across regions", bank(suite, client))
