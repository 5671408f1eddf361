"""Checks every method of the raw client, with keys in several regions."""

from tikv_client.asynchronous import RawClient

KEYS = 2000
BATCH = 100


async def single_keys(suite, client):
    key = suite.named("single")
    suite.equal(await client.get(key), None, "a key that was never written")
    for value in [b"first", b"second", bytes(range(256)), b"x" * 100_000]:
        await client.put(key, value)
        suite.equal(await client.get(key), value, "get after put")
    await client.delete(key)
    suite.equal(await client.get(key), None, "get after delete")


async def batches(suite, client):
    for start in range(0, KEYS, BATCH):
        await client.batch_put(dict(suite.pairs(range(start, start + BATCH))))
    await suite.cluster.await_border(suite.key(0), suite.key(KEYS - 1))
    found = await client.batch_get([suite.key(i) for i in range(0, KEYS + BATCH, 7)])
    suite.equal(sorted(found), suite.pairs(range(0, KEYS, 7)), "batch_get of present and absent keys")


async def scan_of_stable_regions(suite, scan, expected, what):
    """The client ignores region errors in raw scans, and skips a region whose cached leader or epoch is outdated.

    So each scan gets a new client, with an empty cache. A wrong result is excused only if the scheduler then reports
    that a region has changed.
    """
    while True:
        layout = suite.cluster.layout()
        found = await scan(await RawClient.connect([suite.cluster.address]))
        if found == expected or not await suite.cluster.changes_from(layout):
            return suite.equal(found, expected, what)
        print(f"{what}: repeated, because a region changed")


async def scans(suite):
    key = suite.key
    first, end, everything = key(0), key(KEYS), suite.pairs(range(KEYS))
    for what, scan, expected in [
        ("a scan of all regions", lambda client: client.scan(first, end, KEYS + 1), everything),
        ("a scan that ends at its limit", lambda client: client.scan(first, end, KEYS - 10), everything[:-10]),
        ("scan_keys", lambda client: client.scan_keys(first, end, KEYS), [key(i) for i in range(KEYS)]),
        (
            "a scan without its start and with its end",
            lambda client: client.scan(key(10), key(20), KEYS, include_start=False, include_end=True),
            everything[11:21],
        ),
    ]:
        await scan_of_stable_regions(suite, scan, expected, what)


async def deletes(suite, client):
    keys = [suite.key(i) for i in range(KEYS)]
    await client.batch_delete(keys[::2])
    suite.equal(sorted(await client.batch_get(keys)), suite.pairs(range(1, KEYS, 2)), "after batch_delete")
    await client.delete_range(keys[2], keys[-1])
    suite.equal(sorted(await client.batch_get(keys)), suite.pairs([1, KEYS - 1]), "after delete_range")


async def run(suite):
    client = await RawClient.connect([suite.cluster.address])
    with suite.cluster.moving_leaders():
        await suite.group("get, put and delete", single_keys(suite, client))
        await suite.group("batches while regions split", batches(suite, client))
    await suite.group("scans across regions", scans(suite))
    await suite.group("deletes across regions", deletes(suite, client))
