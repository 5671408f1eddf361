/**
 * The exact work of each common call, so that a regression shows without timing. If a change saves work, lower the
 * numbers in the table. If it adds work, say in the commit why that is needed.
 */
import { afterEach, beforeEach, describe, expect, mock, spyOn, test } from "bun:test"
import { mkdtempSync, realpathSync, rmSync } from "node:fs"
import { createRequire } from "node:module"
import { tmpdir } from "node:os"
import { basename, join } from "node:path"
import { realTimers } from "@reefkv/client"
import { Host } from "@reefkv/sim"
import { watchSyncs } from "../../packages/base/src/disk/testing.ts"
import { TimestampStream } from "../../packages/client/src/pd/TimestampStream.ts"
import { clusterLeaseMs } from "../../packages/database/src/database/leases.ts"
import * as inProcess from "../../packages/embedded/src/inProcess/InProcessStores.ts"
import { InFlight } from "../../packages/embedded/src/sharing/guest/InFlight.ts"
import { GuestConnection } from "../../packages/embedded/src/sharing/owner/GuestConnection.ts"
import { decodeJson } from "../../packages/embedded/src/sharing/protocol/messages.ts"
import { collection, type Database, open, queue, unchecked } from "../../packages/reefkv/src/index.ts"
import { Driver } from "../../packages/reefkv/src/simulation/Driver.ts"
import { Incarnation } from "../../packages/reefkv/src/simulation/Incarnation.ts"
import { startCluster } from "../../packages/reefkv/src/simulation/startCluster.ts"
import { Rpc } from "../../packages/sim/src/network/Rpc.ts"
import { useVirtualTime } from "./virtualTime.ts"

/**
 * `statements`, `syncs` and `requests` are those of an embedded store on SQLite. `network` is what a node's client
 * sends, or a process that shares a directory, where `ts` asks the scheduler for a timestamp.
 */
const expected = {
  get: { statements: 0, syncs: 0, requests: "read", network: "read" },
  getBy: { statements: 0, syncs: 0, requests: "read", network: "read" },
  search: { statements: 1, syncs: 0, requests: "read", network: "read" },
  insert: { statements: 0, syncs: 1, requests: "prewrite", network: "prewrite" },
  update: { statements: 0, syncs: 1, requests: "read prewrite", network: "read prewrite" },
  transaction: { statements: 0, syncs: 1, requests: "read read read prewrite", network: "read get get prewrite" },
  send: { statements: 0, syncs: 1, requests: "prewrite", network: "ts prewrite" },
  job: { statements: 0, syncs: 1, requests: "read read prewrite", network: "read prewrite" }
}

type Name = keyof typeof expected

const orders = collection("orders", { key: [Number], value: unchecked(), unique: ["number"], index: ["customer"] })
const stocks = collection("stocks", { key: [Number], value: unchecked() })
const mails = queue("mails", { value: unchecked() })
const backlog = queue("backlog", { value: unchecked() })
const options = { isolation: "serializable" } as const
const orderOf = (id: number) => ({ number: `R-${id}`, customer: Math.floor(id / 25), note: "n".repeat(300) })

const load = async (db: Database) => {
  const ids = Array.from({ length: 210 }, (_, id) => id)
  await db.in(orders).insertMany(ids.map((id) => [[id], orderOf(id)]))
  await db.in(stocks).insertMany(ids.slice(0, 10).map((id) => [[id], { amount: 9 }]))
  for (const id of ids.slice(0, 20)) await db.in(backlog).send(id)
}

const repetitions = 7

/** Without a majority it returns all values, so that the failed test shows them. */
const majorityOf = (values: ReadonlyArray<unknown>): unknown =>
  values.find((one) => values.filter((other) => Bun.deepEquals(one, other)).length > values.length / 2) ?? values

/**
 * Returns the work that most repetitions of each call do. The first also reads the catalog, and periodic requests can
 * fall into another. Each uses other rows, so only their blocks can be in a cache. `takeWork` returns the work since its last call.
 */
const workOfCalls = async (db: Database, takeWork: () => Promise<unknown>) => {
  const work: Partial<Record<Name, unknown>> = {}
  const measure = async (name: Name, call: (i: number) => Promise<unknown>) => {
    const all: Array<unknown> = []
    for (let i = 0; i < repetitions; i++) {
      await call(i)
      all.push(await takeWork())
    }
    work[name] = majorityOf(all)
  }
  const table = db.in(orders)
  await measure("get", async (i) => expect(await table.get(180 + i)).toEqual(orderOf(180 + i)))
  await measure("getBy", async (i) => expect((await table.getBy("number", `R-${190 + i}`))[0]).toEqual([190 + i]))
  await measure("search", async (i) =>
    expect(await table.by("customer", i, { reverse: true, limit: 20 }).toArray()).toHaveLength(20)
  )
  await measure("insert", (i) => table.insert(250 + i, orderOf(250 + i)))
  await measure("update", (i) => table.update(200 + i, (order) => ({ ...order, customer: 0 })))
  await measure("transaction", (i) =>
    db.transaction(async (tx) => {
      const { amount } = await tx.in(stocks).get(i)
      await tx.in(stocks).put(i, { amount: amount - 1 })
      await tx.in(orders).insert(300 + i, orderOf(300 + i))
      await tx.in(mails).send(i)
    })
  )
  await measure("send", (i) => db.in(mails).send(i))

  // A job's work lasts from the end of one handler to the start of the next.
  let started = Promise.withResolvers<() => void>()
  const consumer = db.in(backlog).consume(() => new Promise<void>((end) => started.resolve(end)), { concurrency: 1 })
  let endJob = await started.promise
  await measure("job", async () => {
    started = Promise.withResolvers()
    endJob()
    endJob = await started.promise
  })
  await Promise.all([consumer.stop(), endJob()])
  return work
}

const columns = (pick: (row: (typeof expected)[Name]) => unknown) =>
  Object.fromEntries(Object.entries(expected).map(([name, row]) => [name, pick(row)]))

/** Calls `note` before each call of the method, until the end of the test. */
const observe = (owner, method: string, note: (self, ...args) => unknown): void => {
  const original = owner[method]
  spyOn(owner, method).mockImplementation(function (...args) {
    note(this, ...args)
    return original.apply(this, args)
  })
}

// Periodic work starts after a random pause.
beforeEach(() => void spyOn(Math, "random").mockReturnValue(0.5))
afterEach(() => mock.restore())

/** Other test files may have left stores open in this process, so only those in `directory` count. */
const watchStatements = (directory: string): Array<string> => {
  const statements: Array<string> = []
  const Sqlite = createRequire(import.meta.resolve("@reefkv/engine-sqlite"))("better-sqlite3")
  const note = ({ name }, sql: string) => name.startsWith(directory) && statements.push(sql)
  const sample = new Sqlite(":memory:")
  for (const method of ["get", "all", "run", "iterate"])
    observe(Object.getPrototypeOf(sample.prepare("SELECT 1")), method, ({ database, source }) => note(database, source))
  sample.close()
  observe(Sqlite.prototype, "exec", note)
  return statements
}

const shortName = (method: string): string => basename(method).replace(/^Kv/, "").toLowerCase()

/** Sees only the stores that are opened afterwards. */
const watchRequests = (): Array<string> => {
  const requests: Array<string> = []
  const { makeInProcessStores } = inProcess
  spyOn(inProcess, "makeInProcessStores").mockImplementation((id, storage, ...rest) => {
    const watched = { ...storage }
    observe(watched, "run", (_, command) => requests.push(shortName(command.method.path)))
    observe(watched, "runBatched", (_, request) => requests.push(shortName(request.case)))
    return makeInProcessStores(id, watched, ...rest)
  })
  return requests
}

// Only Linux has virtual time for a store with files.
describe.skipIf(process.platform !== "linux")("an embedded store", () => {
  useVirtualTime()

  test("each call makes exactly the SQL statements, syncs and requests of the table", async () => {
    const directory = realpathSync(mkdtempSync(join(tmpdir(), "reefkv-work-")))
    using _ = { [Symbol.dispose]: () => rmSync(directory, { recursive: true }) }
    {
      await using first = await open(directory)
      await load(first)
    }
    using syncs = watchSyncs()
    const [statements, requests] = [watchStatements(directory), watchRequests()]
    await using db = await open(directory, options)
    let syncsTaken = 0
    const work = await workOfCalls(db, async () => {
      // Work that follows the answer counts too. No time passes meanwhile, so no background work starts.
      for (let turn = 0; turn < 20; turn++) await new Promise((resolve) => realTimers.setImmediate(resolve))
      const own = syncs.all.slice(syncsTaken).filter(({ path }) => path.startsWith(directory))
      syncsTaken = syncs.all.length
      return { statements: statements.splice(0).length, syncs: own.length, requests: requests.splice(0).join(" ") }
    })
    expect(work).toEqual(columns(({ network: _, ...embedded }) => embedded))
  }, 60_000)

  test("a process that shares its directory sends exactly the requests of the table", async () => {
    const directory = realpathSync(mkdtempSync(join(tmpdir(), "reefkv-work-")))
    using _ = { [Symbol.dispose]: () => rmSync(directory, { recursive: true }) }
    await using owner = await open(directory)
    await load(owner)
    // Without its entry, the next `open` meets the owner's lock and connects, as another process would.
    globalThis[Symbol.for("reefkv/directories/2")].delete(directory)
    await using db = await open(directory, options)
    const requests: Array<string> = []
    observe(InFlight.prototype, "onRequest", (_, request) => requests.push(shortName(request.case)))
    observe(GuestConnection.prototype, "askScheduler", (_, __, { body }) =>
      requests.push(decodeJson(body)[0].replace("timestamp", "ts"))
    )
    const work = await workOfCalls(db, async () => requests.splice(0).join(" "))
    expect(work).toEqual(columns(({ network }) => network))
  }, 60_000)
})

// `simulate` would replace modules of Node, which the other test files of this process share.
test("a network client sends exactly the requests of the table", async () => {
  // Fixed seed: it only draws the latencies, which decide where the periodic requests fall.
  const driver = new Driver(1)
  const cluster = await startCluster(driver)
  const host = new Host(driver.world, "shop")
  const requests: Array<string> = []
  // The event loop does not turn while the driver runs, so no client of another test file comes between.
  observe(TimestampStream.prototype, "take", () => requests.push("ts"))
  observe(Rpc.prototype, "call", (_, from, __, method) => from === host && requests.push(shortName(method)))
  const takeWork = async () => {
    await new Promise<void>((resolve) => shop.timers.set(5, resolve))
    // The client asks for the members of the scheduler on a timer.
    return requests
      .splice(0)
      .filter((name) => name !== "getmembers")
      .join(" ")
  }
  let work: unknown
  const end = (result: unknown) => {
    work = result
  }
  const shop = new Incarnation(
    { driver, cluster, plan: { leaseMs: clusterLeaseMs, options }, moments: { tapOf: () => undefined } },
    { name: host.name, host, starts: 1, onError: end },
    (db) =>
      load(db)
        .then(() => workOfCalls(db, takeWork))
        .then(end, end)
  )
  await driver.until(() => work !== undefined || driver.world.nowMs > 120_000)
  expect(work).toEqual(columns(({ network }) => network))
}, 60_000)
