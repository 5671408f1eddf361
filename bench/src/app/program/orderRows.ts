/** The rows of the suites `embedded` and `server`. Each phase is a new process, so reads begin with empty caches. */
import { readdirSync, statSync } from "node:fs"
import { join } from "node:path"
import { setImmediate as yieldToEventLoop } from "node:timers/promises"
import { memoryOf } from "../../process/procfs.ts"
import { importShop } from "../shops/importShop.ts"
import { cityOf, customerOf, draw, idOf, numberOf, orderOf, range, smallTableRowsOf } from "../shops/orders.ts"
import { present, type Shop } from "../shops/Shop.ts"
import type { RowName } from "../suites.ts"
import type { Task } from "../Task.ts"
import { callAll } from "./callAll.ts"
import { Meter, type Repetition } from "./Meter.ts"

const ordersPerCommit = 2000

/** One order of a hundred has this total or more. */
const highTotal = 99_000

/** The `-hot` rows repeat this many orders or customers, which fit into every cache. */
const hotOrders = 1000
const hotCustomers = 50

/** The `-written` rows follow one insert for this many orders. The inserts of 300,000 orders fit into one memtable. */
const ordersPerInsert = 30

const bytesOnDisk = (directory: string): number =>
  readdirSync(directory, { recursive: true, encoding: "utf8" }).reduce(
    (sum, name) => sum + statSync(join(directory, name)).blocks * 512,
    0
  )

const reportPeak = (meter: Meter, row: RowName): void =>
  meter.report(row, { kind: "size", bytes: memoryOf(process.pid).peakBytes })

const loadInBatches = async (shop: Shop, size: number): Promise<void> => {
  for (let from = 0; from < size; from += ordersPerCommit) {
    await shop.load(range(from, Math.min(size, from + ordersPerCommit)).map((i) => [idOf(i), orderOf(i, size)]))
    await yieldToEventLoop()
  }
}

export const loadOrders = async (task: Task): Promise<void> => {
  const { size } = task
  const meter = new Meter(task)
  const shop = await (await importShop(task))()
  await shop.create()
  const timing = await meter.time("load", size, async () => {
    await loadInBatches(shop, size)
    await shop.afterLoad?.()
    // Work that a store puts off until its close belongs to the load.
    await shop.close()
  })
  meter.report("load", timing)
  reportPeak(meter, "memory-load")
  if (meter.wants("disk")) meter.report("disk", { kind: "size", bytes: bytesOnDisk(task.dataDirectory) })
}

export const streamOrders = async (task: Task): Promise<void> => {
  const { size } = task
  const meter = new Meter(task)
  const shop = await (await importShop(task))()
  await shop.create()
  function* orders() {
    for (let i = 0; i < size; i++) yield [idOf(i), orderOf(i, size)] as const
  }
  const timing = await meter.time("stream", size, async () => {
    await (shop.stream === undefined ? loadInBatches(shop, size) : shop.stream(orders()))
    await shop.close()
  })
  meter.report("stream", timing)
  reportPeak(meter, "memory-stream")
}

/** In the order in which they are measured. A row that the shop lacks is left out. */
type Repetitions = Map<RowName, Repetition>

export const readsOf = (shop: Shop, { size, suite }: Task): Repetitions => {
  const rows: Repetitions = new Map()
  const isEmbedded = suite === "embedded"
  const gets = isEmbedded ? 6000 : 1200
  const alone = (row: RowName, calls: number, call: (index: number) => unknown) =>
    rows.set(row, { calls, callers: 1, call })
  // Each row draws other orders, so that it does not find those of an earlier row in a cache.
  const get =
    (stream: number, among = size) =>
    async (i: number) =>
      present(await shop.get(idOf(draw(i, stream) % among))).total
  const unique =
    (stream: number, among = size) =>
    async (i: number) =>
      present(await shop.getByNumber(numberOf(draw(i, stream) % among))).total
  const newest =
    (stream: number, among = size) =>
    async (i: number) =>
      present((await shop.newest(customerOf(draw(i, stream) % among, size))).at(-1)).total
  alone("get", gets, get(20))
  rows.set("get-32", { calls: 4500, callers: 32, call: get(21) })
  alone("get-hot", 2 * gets, get(27, Math.min(size, hotOrders)))
  alone("get-10", gets / 10, async (i) => {
    const orders = await shop.getEach(range(10 * i, 10 * i + 10).map((n) => idOf(draw(n, 28) % size)))
    return orders.reduce((sum, order) => sum + present(order).total, 0)
  })
  alone("get-unique", gets / 2, unique(22))
  alone("get-unique-hot", 2 * gets, unique(29, Math.min(size, hotOrders)))
  alone("newest-20", 300, newest(23))
  alone("newest-20-hot", 600, newest(30, Math.min(size, hotCustomers)))

  const scans = Math.ceil((isEmbedded ? 90_000 : 30_000) / size)
  alone("count", scans, () => shop.count())
  alone("count-index", scans, () => shop.countByStatus("paid"))
  alone("page-offset", 10 * scans, async () => {
    const { orders, total } = await shop.page(Math.floor(size / 3))
    return total + present(orders.at(-1)).total
  })
  alone("scan-filter", scans, async () => (await shop.filter(highTotal)).length)
  const { adminList, find, largest, revenue, revenueByCity } = shop
  if (find !== undefined) alone("scan-find", scans, async () => (await find(highTotal)).length)
  alone("scan-all", scans, async () => (await shop.filterInProgram(highTotal)).length)
  if (largest !== undefined) alone("sort-20", scans, async () => present((await largest()).at(-1)).total)
  if (revenue !== undefined) alone("sum", scans, revenue)
  if (revenueByCity !== undefined) alone("group", scans, async () => present((await revenueByCity())[0]).total)
  if (adminList !== undefined) {
    alone("admin-list", scans, async (i) => {
      const customer = customerOf(draw(i, 26) % size, size)
      let answer = 0
      for (const filters of [{ status: "paid" }, { customer }, { customer, status: "paid" }] as const) {
        const { orders, total } = await adminList(filters)
        answer += total + (orders.at(-1)?.total ?? 0)
      }
      return answer
    })
  }
  return rows
}

const measureReads = async (meter: Meter, shop: Shop, task: Task): Promise<void> => {
  for (const [row, repetition] of readsOf(shop, task)) {
    if (row === "count" || row === "count-index") {
      const [first, count] = [`${row}-first` as const, () => repetition.call(0)]
      if (meter.wants(first)) await meter.row(first, () => meter.time(first, 1, count))
      else if (meter.wants(row)) await count()
    }
    await meter.repeat(row, repetition)
  }
}

const singleWritesOf = ({ suite }: Task): number => (suite === "embedded" ? 600 : 300)

/** Each row gets indexes of its own, so its answer does not depend on how far an earlier row came. */
export const writesOf = (shop: Shop, task: Task, indexesPerRow: number): Repetitions => {
  const rows: Repetitions = new Map()
  const { size } = task
  const calls = singleWritesOf(task)
  let nextIndex = size
  const aloneAndTogether = (
    row: "insert" | "update" | "checkout",
    write: (index: number) => unknown,
    readBack: (index: number) => Promise<number>
  ) => {
    for (const callers of [1, 32]) {
      const first = nextIndex
      nextIndex += indexesPerRow
      rows.set(callers === 1 ? row : `${row}-32`, {
        calls: callers === 1 ? calls : 2 * calls,
        callers,
        call: (i) => write(first + i),
        readBack: (i) => readBack(first + i)
      })
    }
  }
  const totalOf = async (i: number) => present(await shop.get(idOf(i))).total
  // The step is a prime, so an order is not changed twice before all others are.
  const changedId = (i: number) => idOf((i * 7919) % size)
  const smallTableRows = smallTableRowsOf(size)
  const productOf = (i: number) => draw(i, 25) % smallTableRows

  aloneAndTogether("insert", (i) => shop.insert(idOf(i), orderOf(i, size)), totalOf)
  aloneAndTogether(
    "update",
    (i) => shop.setStatus(changedId(i), "done"),
    async (i) => Number(present(await shop.get(changedId(i))).status === "done")
  )
  aloneAndTogether(
    "checkout",
    (i) => shop.checkout(idOf(i), orderOf(i, size), draw(i, 24) % smallTableRows, productOf(i)),
    async (i) => (await totalOf(i)) + (await shop.stock(productOf(i)))
  )
  rows.set("hot-row-32", { calls, callers: 32, call: () => shop.restock(0), readBack: () => shop.stock(0) })
  rows.set("get-put-32", {
    calls: 2 * calls,
    callers: 32,
    call: async (i) => {
      const id = changedId(i)
      const order = present(await shop.get(id))
      await (shop.put === undefined ? shop.setStatus(id, "done") : shop.put(id, { ...order, status: "done" }))
    },
    readBack: async (i) => Number(present(await shop.get(changedId(i))).status === "done")
  })
  return rows
}

const measureWrites = async (meter: Meter, shop: Shop, task: Task): Promise<void> => {
  const indexesPerRow = 3 * Math.ceil(singleWritesOf(task) * task.scale)
  for (const [row, repetition] of writesOf(shop, task, indexesPerRow)) await meter.repeat(row, repetition)
  await meter.row("add-index", async () => {
    const timing = await meter.time("add-index", 1, () => shop.addCityIndex())
    return { ...timing, answer: await shop.countByCity(cityOf(0)) }
  })
}

export const useOrders = async (task: Task): Promise<void> => {
  const meter = new Meter(task)
  const open = await importShop(task)
  let opened: Shop | undefined
  const timing = await meter.time("reopen", 1, async () => {
    opened = await open()
    return present(await opened.get(idOf(0))).total
  })
  meter.report("reopen", timing)
  const shop = present(opened)
  await measureReads(meter, shop, task)
  reportPeak(meter, "memory-read")
  await measureWrites(meter, shop, task)
  reportPeak(meter, "memory-write")
  await shop.close()
}

export const countAfterWrites = async (task: Task): Promise<void> => {
  const { size } = task
  const meter = new Meter(task)
  const shop = await (await importShop(task))()
  const end = size + Math.ceil(size / ordersPerInsert)
  await callAll(size, end, 32, (i) => shop.insert(idOf(i), orderOf(i, size)))
  await meter.row("count-written", () => meter.time("count-written", 1, () => shop.count()))
  await meter.row("count-index-written", () => meter.time("count-index-written", 1, () => shop.countByStatus("paid")))
  await shop.close()
}

export const reportBySql = async (task: Task): Promise<void> => {
  const meter = new Meter(task)
  const shop = await (await importShop(task))()
  const { filter, revenueByCity } = (shop.openSql === undefined ? shop : await shop.openSql()) ?? {}
  if (filter !== undefined && revenueByCity !== undefined) {
    const call = async () => present((await revenueByCity())[0]).total
    const calls = Math.min(30, Math.ceil(900_000 / task.size))
    meter.report("sql-first", await meter.time("sql-first", 1, call))
    await meter.repeat("sql", { calls, callers: 1, call })
    await meter.repeat("sql-filter", { calls, callers: 1, call: async () => (await filter(highTotal)).length })
  }
  for (const row of ["sql-search-build", "sql-search-restart"] as const) {
    let isKept = task.rows.some((one) => one.startsWith("sql-search"))
    const timing = await meter.time(row, 1, async () => (isKept &&= (await shop.startSearch?.()) === true))
    if (isKept) meter.report(row, timing)
  }
  await shop.close()
}

export const clearOrders = async (task: Task): Promise<void> => {
  const meter = new Meter(task)
  const shop = await (await importShop(task))()
  meter.report("clear", await meter.time("clear", 1, () => shop.clear()))
  await meter.row("count-cleared", () => meter.time("count-cleared", 1, () => shop.count()))
  await shop.close()
}
