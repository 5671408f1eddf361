/** Rights for collections, queues, counters and locks by name: they cover all that these need, and nothing of another name. */

import { afterAll, beforeAll, expect, test } from "bun:test"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { connectEndpoint } from "@reefkv/backup"
import { connectStore, guardRestores, withSecurity } from "@reefkv/client"
import {
  countersDueBetween,
  decodeRow,
  encodeRow,
  expiriesBetween,
  expiryKey,
  fillerKey,
  packKey,
  rowsOf,
  tuplesWith
} from "@reefkv/database"
import { startLocalCluster } from "@reefkv/node"
import { awaitCondition, quickStoreFlags } from "@reefkv/node/testing"
import { Effect, Exit, Scope } from "effect"
import { restoreLeaseMs } from "../../packages/client/src/routing/RestoreGate.ts"
import { expiryTiming } from "../../packages/database/src/collections/rows/deleteExpired.ts"
import { makeDatabase } from "../../packages/database/src/database/makeDatabase.ts"
import { collection, queue, unchecked } from "../../packages/reefkv/src/index.ts"
import { filesIn, makeCertificateSet } from "../../packages/rpc/src/grpc/certificates/index.ts"
import { signToken } from "../../packages/rpc/src/index.ts"
import { ctlAt } from "./queueCommands.ts"

const testTimeoutMs = 120_000
const folder = mkdtempSync(join(tmpdir(), "reefkv-named-"))
const scope = Scope.makeUnsafe()
const { intervalMs } = expiryTiming
const addresses = {}
const versions = ["dual", "v2"]

beforeAll(async () => {
  expiryTiming.intervalMs = 100
  await makeCertificateSet(folder, { hosts: [], clients: [], days: 365 })
  const { ca, cert, key } = filesIn(folder, "server")
  const flags = {
    "security.ca-path": ca,
    "security.cert-path": cert,
    "security.key-path": key,
    "security.token-key-path": filesIn(folder, "token").cert
  }
  for (const version of versions) {
    const { schedulerAddress } = await startLocalCluster({
      stores: 1,
      engine: "memory",
      directory: join(folder, version),
      port: 0,
      schedulerFlags: flags,
      storeFlags: { ...quickStoreFlags, "storage.api-version": version, ...flags },
      onStoreEvent: () => {},
      onSchedulerEvent: () => {}
    }).pipe(Scope.provide(scope), Effect.runPromise)
    addresses[version] = schedulerAddress
  }
}, testTimeoutMs)

afterAll(async () => {
  expiryTiming.intervalMs = intervalMs
  await Effect.runPromise(Scope.close(scope, Exit.void))
  rmSync(folder, { recursive: true })
}, testTimeoutMs)

const { ca, key: signingKey } = filesIn(folder, "token")
const tokenWith = (rights) =>
  signToken(readFileSync(signingKey, "utf8"), { sub: "shop", exp: Date.now() / 1_000 + 3_600, rights })
const storeWith = (version, rights) => connectStore(addresses[version], { tls: { ca }, token: tokenWith(rights) })
const databaseWith = async (version, rights, failures) =>
  makeDatabase(await storeWith(version, rights), {
    leaseMs: 200,
    onEvent: (event) => event.type === "failed" && failures.push(`${event.work}: ${event.error}`)
  })
const outcome = (call) =>
  call.then(
    () => "done",
    (error) => error.reason
  )
const named = (name, more = {}) => collection(name, { key: [Number], value: unchecked(), ...more })
const countIn = async (store, range) => (await store.snapshot().scan(range).toArray()).length
const awaitEmpty = (store, range) =>
  awaitCondition("what has expired is deleted", async () => ((await countIn(store, range)) === 0 ? true : undefined))

test.each([
  ["dual", "users", { "write-collections": ["users"] }],
  ["v2", "k\u00f6\0ln", { "write-collections": ["k\u00f6\0ln"] }],
  ["dual", "spelt", { write: ["\\x02spelt\\x00"] }]
])(
  "%s: the right for the collection %j covers ttl, cleaning, indexes, upgrades and watches",
  async (version, name, rights) => {
    const failures = []
    await using db = await databaseWith(version, rights, failures)
    await db.in(named(name)).put([1], { age: 1 }, { ttl: "1ms" })
    await awaitEmpty(db.raw, tuplesWith(rowsOf(name)))
    const watch = db.in(named(name)).watch()
    await watch.ready
    await db.in(named(name)).put([2], { age: 2 }, { ttl: "1h" })
    for await (const change of watch) {
      expect(change.key).toEqual([2])
      break
    }
    await db.indexed(named(name, { index: ["age"] }))
    await db.dropIndex(named(name), "age")
    const newer = named(name, { migrations: [(row) => ({ years: row.age })] })
    await db.upgrade(newer)
    expect(await db.in(newer).get(2)).toEqual({ years: 2 })
    expect(await outcome(db.in(newer).delete(2))).toBe("done")
    expect(failures).toEqual([])
  },
  testTimeoutMs
)

test.each(versions)(
  "%s: a client neither sees nor changes the keys of another name",
  async (version) => {
    await using admin = await storeWith(version, { admin: true })
    await using own = await storeWith(version, { "write-collections": ["a"], "read-collections": ["b"] })
    const farMs = 4e12
    const entryOf = (name, key = 1) => expiryKey(farMs, name, packKey([key]))
    const others = ["a\0", "ab", "b"]
    await admin.transaction((txn) => {
      // More than a page of other entries comes first.
      for (let key = 0; key < 300; key++) txn.put(entryOf("A", key), "x")
      for (const name of ["a", ...others]) txn.put(entryOf(name), "x")
    })
    for (const reverse of [false, true]) {
      const seen = await own
        .snapshot()
        .scan({ ...expiriesBetween(farMs, farMs), limit: 2, reverse })
        .toArray()
      expect(seen.map(([key]) => key)).toEqual([entryOf("a")])
    }
    for (const name of others) {
      for (const key of [entryOf(name), fillerKey(name), rowsOf(name)]) {
        expect(await outcome(own.transaction((txn) => txn.delete(key)))).toBe("denied")
      }
    }
    expect(await outcome(own.snapshot().get(entryOf("ab")))).toBe("denied")
    const { start } = expiriesBetween(0, 0)
    expect(await outcome(countIn(own, { start, end: fillerKey("z") }))).toBe("denied")
    expect(await outcome(Array.fromAsync(own.scan(expiriesBetween(0, farMs))))).toBe("denied")
  },
  testTimeoutMs
)

test(
  "a client that reads all keys cleans its own rows and counters, and leaves the others and their indexes without a warning",
  async () => {
    const failures = []
    await using admin = await storeWith("dual", { admin: true })
    {
      await using other = await databaseWith("dual", { "write-collections": ["other"] }, failures)
      await other.in(named("other")).put([1], { age: 1 })
    }
    const foreign = expiryKey(1, "other", packKey([1]))
    await admin.transaction((txn) => txn.put(foreign, packKey([1])))
    const rights = { read: [".."], "write-collections": ["mine"], "write-counters": ["hits"] }
    await using db = await databaseWith("dual", rights, failures)
    const found = await Array.fromAsync(db.in(named("other", { index: ["age"] })).by("age", 1))
    expect(found).toHaveLength(1)
    await db.in(named("mine")).put([1], {}, { ttl: "1ms" })
    await db.add(["hits", 7], 1n, { ttl: "1ms" })
    await awaitEmpty(admin, tuplesWith(rowsOf("mine")))
    await awaitEmpty(admin, countersDueBetween(0, 4e12))
    expect(await admin.snapshot().get(foreign)).toBeDefined()
    expect(failures).toEqual([])
  },
  testTimeoutMs
)

test(
  "rights for a queue, for counters and for locks",
  async () => {
    const failures = []
    const rights = { "write-queues": ["mail"], "write-counters": ["visits"], locks: ["report"] }
    await using db = await databaseWith("v2", rights, failures)
    await using reader = await databaseWith("v2", { "read-queues": ["mail"], "read-counters": ["visits"] }, failures)
    const mail = queue("mail", { value: unchecked() })
    await db.in(mail).send("hello", { id: "first" })
    await db.in(mail).repeat("nightly", "report", { cron: "0 3 1 1 *" })
    expect(await reader.in(mail).counts()).toMatchObject({ waiting: 1 })
    const { promise, resolve } = Promise.withResolvers()
    const consumer = db.in(mail).consume((job) => resolve(job.value))
    expect(await promise).toBe("hello")
    await consumer.stop()
    await db.add(["visits", "/"], 2n, { ttl: "1h" })
    expect(await reader.total(["visits", "/"])).toBe(2n)
    expect(await db.lock(["report"], { ttl: "10s" }, () => "held")).toBe("held")
    const refused = [
      reader.in(mail).send("no"),
      reader.add(["visits", "/"], 1n),
      db.in(queue("mails", { value: unchecked() })).send("no"),
      db.add(["visitors"], 1n),
      db.lock(["reports"], { ttl: "10s" }, () => {})
    ]
    expect(await Promise.all(refused.map(outcome))).toEqual(refused.map(() => "denied"))
    expect(await db.total(["visitors"]).catch(String)).toContain(
      "it may write the queue mail, the counters visits, the locks report"
    )
    expect(failures).toEqual([])
  },
  testTimeoutMs
)

test.each(versions)(
  "%s: ctl changes a queue only with the right to write it, and the dashboard only for an administrator",
  async (version) => {
    const [writer, reader] = [{ "write-queues": ["fax"] }, { "read-queues": ["fax"] }]
    await using db = await databaseWith(version, writer, [])
    const fax = db.in(queue("fax", { value: unchecked() }))
    await fax.send("hello", { id: "first" })
    const consumer = fax.consume(() => Promise.reject(new Error("busy")), { attempts: 1 })
    await awaitCondition("a dead letter", async () => ((await fax.counts()).dead === 1 ? true : undefined))
    await consumer.stop()
    const ctl = (rights, line) =>
      ctlAt(addresses[version], "--ca", ca, "--token", tokenWith(rights), ...line.split(" "))
    const post = async (rights, action) => {
      const response = await fetch(`https://${addresses[version]}/dashboard/api/queues`, {
        method: "POST",
        headers: { authorization: `Bearer ${tokenWith(rights)}`, "content-type": "application/json" },
        body: JSON.stringify({ action, queue: "fax" }),
        tls: { ca: readFileSync(ca, "utf8") }
      })
      return response.status
    }
    expect(await ctl(reader, "queues fax")).toMatch(/\nfax +active +0 +0 +0 +1$/)
    expect(await ctl(reader, "queue dead fax")).toContain("Error: busy")
    for (const line of [
      "pause fax",
      "resend fax first",
      "resend fax --all",
      "discard fax first",
      "discard fax --all --count 100"
    ]) {
      expect(await ctl(reader, `queue ${line}`)).toContain("permission denied")
    }
    expect([await post(reader, "discardAll"), await post(writer, "discardAll")]).toEqual([403, 403])
    expect(await fax.status()).toMatchObject({ dead: 1, paused: false })
    expect(await post({ admin: true }, "pause")).toBe(200)
    expect(await ctl(reader, "queue resume fax")).toContain("permission denied")
    expect(await ctl(writer, "queue resend fax first")).toBe('Resent "first" of "fax".')
    expect(await fax.status()).toMatchObject({ waiting: 1, dead: 0, paused: true })
  },
  testTimeoutMs
)

test(
  "a live query needs only the right to read its collections and counters",
  async () => {
    await using admin = await databaseWith("dual", { admin: true }, [])
    await using db = await databaseWith("dual", { "read-collections": ["ranked"], "read-counters": ["votes"] }, [])
    const ranked = named("ranked", { index: ["age"] })
    await admin.in(ranked).put([1], { age: 1 })
    const query = async (q) => [await q.in(ranked).listBy("age").count(), await q.total(["votes", 1])]
    const results = db.live(query)[Symbol.asyncIterator]()
    expect((await results.next()).value).toEqual([1, 0n])
    await admin.add(["votes", 1], 5n)
    expect((await results.next()).value).toEqual([1, 5n])
    await admin.in(ranked).put([2], { age: 2 })
    expect((await results.next()).value).toEqual([2, 5n])
    await admin.add(["votes", 1], 1n)
    expect((await results.next()).value).toEqual([2, 6n])
    const forbidden = db.live((q) => q.in(named("secret")).count())[Symbol.asyncIterator]()
    expect(await outcome(forbidden.next())).toBe("denied")
  },
  testTimeoutMs
)

test(
  "a client that may only read a collection does not count its expired rows",
  async () => {
    const visits = named("expiring")
    await using admin = await storeWith("dual", { admin: true })
    await using writer = await databaseWith("dual", { admin: true }, [])
    await using db = await databaseWith("dual", { "read-collections": ["expiring"] }, [])
    await writer.in(visits).put([1], {})
    await writer.in(visits).put([2], {}, { ttl: "1h" })
    // No sweep of `writer` may delete the row.
    await writer.close()
    const packed = packKey([2])
    await admin.transaction(async (tx) => {
      const key = packKey(["expiring", 0n, 2])
      tx.put(key, encodeRow({ ...decodeRow(await tx.get(key)), expiresMs: 1_000 }))
      tx.put(expiryKey(1_000, "expiring", packed), packed)
    })
    expect(await db.in(visits).count()).toBe(1)
  },
  testTimeoutMs
)

test(
  "a serializable transaction needs only the right to read what it reads",
  async () => {
    const [prices, offers] = [named("prices", { index: ["cents"] }), named("offers")]
    await using admin = await databaseWith("dual", { admin: true }, [])
    await using db = await databaseWith("dual", { "read-collections": ["prices"], "write-collections": ["offers"] }, [])
    await admin.in(prices).put([1], { cents: 5 })
    let runs = 0
    const offer = async (tx) => {
      const found = await tx.in(prices).by("cents", 5).count()
      if (++runs === 1) await admin.in(prices).put([2], { cents: 5 })
      await tx.in(offers).put([1], found)
    }
    await db.transaction(offer, { isolation: "serializable" })
    expect(await db.in(offers).get(1)).toBe(2)
  },
  testTimeoutMs
)

test.each(versions)(
  "a client with the right for one collection notices a restore, and reads no record: %s",
  async (version) => {
    const { ca, key } = filesIn(folder, "token")
    const withRecords = (rights, use) => {
      const token = signToken(readFileSync(key, "utf8"), { sub: "shop", exp: Date.now() / 1_000 + 3_600, rights })
      const endpoints = [addresses[version]]
      const connecting = connectEndpoint({ endpoints, keyspace: version === "v2" ? "DEFAULT" : undefined })
      const work = withSecurity(
        { endpoints, tls: { ca }, token },
        Effect.flatMap(connecting, ({ records }) => use(records))
      )
      return Effect.runPromise(Effect.scoped(work))
    }
    const rights = { "write-collections": ["restored"] }
    const restored = named("restored", { index: ["a"] })
    await using db = await databaseWith(version, rights, [])
    // `connect` installs this gate.
    await Effect.runPromise(guardRestores({ raw: db.raw.client, txn: db.raw.txnClient }))
    await db.in(restored).put([1], { a: 1 })
    await withRecords({ admin: true }, (records) => records.set("restore", "{}"))
    // A restore waits for the clients' leases between its mark and its first write.
    await Bun.sleep(restoreLeaseMs)
    await expect(db.checkIndexes(restored)).rejects.toMatchObject({ reason: "refused", code: "half-restored" })
    expect(await outcome(withRecords(rights, (records) => records.get("restore")))).toBe("denied")
    await withRecords({ admin: true }, (records) => records.set("restore", undefined))
    expect(await db.checkIndexes(restored)).toMatchObject({ rows: 1, entries: 1, faults: 0 })
  },
  testTimeoutMs
)

test(
  "a client with the right for one side of a reference is refused only where a check needs the other",
  async () => {
    const failures = []
    const teams = named("teams")
    const referring = (name) => named(name, { index: ["team"], references: [{ on: "team", to: teams }] })
    const members = referring("members")
    const writing = (names, more = {}) => databaseWith("dual", { "write-collections": names, ...more }, failures)
    const expectDenied = async (call, cause) => {
      const error = await call.catch((error) => error)
      expect([error.reason, error.code, error.message]).toEqual([
        "denied",
        "missing-right",
        expect.stringContaining(cause)
      ])
    }
    await using both = await writing(["teams", "members"])
    await both.in(teams).put(1, {})
    await both.in(members).put(1, { team: 1 })

    await using child = await writing(["members", "guests"])
    await child.in(members).patch(1, { age: 1 })
    await child.in(members).insert(2, { team: null })
    await expectDenied(child.in(members).insert(3, { team: 1 }), 'members: checking the reference on "team" to teams')
    await expectDenied(child.in(referring("guests")).put(1, {}), 'guests: storing the reference on "team" to teams')
    expect(await child.in(members).clear()).toBe(2)

    await using parent = await writing(["teams"])
    await parent.in(teams).put(2, {})
    await expectDenied(parent.in(teams).delete(2), "teams[2]: a delete needs the right to read members")

    await using readsParent = await writing(["members"], { "read-collections": ["teams"] })
    await readsParent.in(members).insert(3, { team: 1 })
    await using readsChild = await writing(["teams"], { "read-collections": ["members"] })
    expect(await outcome(readsChild.in(teams).delete(1))).toBe("has-children")
    expect(await readsChild.in(teams).delete(2)).toBe(true)
    expect(failures).toEqual([])
  },
  testTimeoutMs
)
