/** The dashboard's requests for keys, beside the data of a program, on a cluster with API version V1. */
import { expect, setDefaultTimeout, test } from "bun:test"
import { Effect } from "effect"
import { collection, connect, queue } from "reefkv"
import { z } from "zod"
import { startLocalCluster } from "../../packages/node/src/local/localCluster.ts"

/** A cluster needs some seconds to start on a busy machine. */
setDefaultTimeout(60_000)

const users = collection("users", { key: [Number], value: z.object({ email: z.string() }), unique: ["email"] })
const mails = queue("mails", { value: z.string() })

const withCluster = (use) =>
  startLocalCluster({
    stores: 1,
    engine: "memory",
    directory: "/unused",
    port: 0,
    storeFlags: { "storage.api-version": "v1" },
    onStoreEvent: () => {},
    onSchedulerEvent: () => {}
  }).pipe(
    Effect.flatMap(({ schedulerAddress }) => {
      const ask = async (request) => {
        const post = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(request) }
        const response = await fetch(`http://${schedulerAddress}/dashboard/api/keys`, post)
        return { status: response.status, ...(await response.json()) }
      }
      return Effect.promise(() => use(ask, schedulerAddress))
    }),
    Effect.scoped,
    Effect.runPromise
  )

test("no key of the package can be changed, and the refusal names its owner", () =>
  withCluster(async (ask, address) => {
    {
      await using db = await connect(address)
      await db.in(users).put(1, { email: "ada@example.com" }, { ttl: "1h" })
      await db.in(mails).send("hello")
      await db.add(["visits"], 1n, { ttl: "1h" })
    }
    const scan = async () => (await ask({ op: "scan", start: "", end: "", limit: 100 })).pairs
    const before = await scan()
    const owners = new Set()
    for (const { key } of before) {
      const put = { op: "put", key, value: "x" }
      for (const request of [{ op: "delete", key }, put, { ...put, key: "mine", also: [{ key, value: "x" }] }]) {
        const { status, error, collection } = await ask(request)
        expect([key, status]).toEqual([key, 409])
        owners.add(`${/belongs to (.*), whose/.exec(error)[1]}: ${collection}`)
      }
    }
    expect([...owners].sort()).toEqual([
      'the collection "users": users',
      "the counters: (counters)",
      "the locks and expiries of the package reefkv: undefined",
      'the queue "mails": mails'
    ])
    expect(await scan()).toEqual(before)
    // These tuples are a program's own: ("notes", 0) and ("users", "x").
    for (const key of ["\\002notes\\000\\024", "\\002users\\000\\002x\\000"]) {
      expect(await ask({ op: "put", key, value: "x" })).toMatchObject({ summary: "the transactional key was written" })
      expect(await ask({ op: "delete", key })).toMatchObject({ summary: "deleted the transactional key" })
    }
  }))

test("both kinds of keys can be read in any order, but a write beside the other kind is refused", () =>
  withCluster(async (ask) => {
    const raw = { key: "a", isTransaction: false }
    const summaries = []
    for (const request of [
      { op: "get", ...raw },
      { op: "get", key: "a" },
      { op: "put", ...raw, value: "1" },
      { op: "put", key: "b", value: "1" },
      { op: "delete", key: "a" },
      { op: "delete", ...raw },
      // A long value is stored where a raw scan finds it, and must not count as a raw key.
      { op: "put", key: "a", value: "2".repeat(4_000) },
      { op: "delete", key: "a" },
      { op: "put", ...raw, value: "1" },
      { op: "put", key: "a", value: "2" },
      { op: "put", key: "b", value: "2" },
      { op: "get", ...raw },
      { op: "put", ...raw, value: "3" },
      { op: "delete", ...raw }
    ]) {
      const { error, summary } = await ask(request)
      summaries.push(summary ?? error)
    }
    const refusal = expect.stringContaining("a raw write can damage them")
    expect(summaries).toEqual([
      "no such raw key",
      "no such transactional key",
      "the raw key was written",
      expect.stringContaining("nothing was changed: this cluster has raw keys"),
      "nothing was deleted: no such transactional key",
      "deleted the raw key",
      "the transactional key was written",
      "deleted the transactional key",
      expect.stringContaining("has old versions of transactional keys"),
      "the transactional key was written",
      "the transactional key was written",
      "no such raw key",
      refusal,
      refusal
    ])
  }))
