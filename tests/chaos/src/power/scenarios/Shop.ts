/** The application of the scenarios. The number of each writer's last transaction determines all of its rows. */
import { ok } from "node:assert"
import { createHash } from "node:crypto"
import { isDeepStrictEqual } from "node:util"
import { collection, type Database, type OpenOptions, open, queue, unchecked } from "reefkv"
import type { Ack, Acked } from "./Scenario.ts"

interface Row {
  readonly code: string
  readonly state: string
  readonly text: string
}

const orders = collection("orders", {
  key: [Number, Number],
  value: unchecked<Row>(),
  index: ["state"],
  unique: ["code"]
})
export const items = collection("items", { key: [Number], value: unchecked<Row>(), index: ["state"], unique: ["code"] })
const heads = collection("heads", { key: [Number], value: unchecked<number>() })
const sent = collection("sent", { key: [Number, Number], value: unchecked<boolean>() })
const mails = queue("mails", { value: unchecked<[number, number]>() })

const allWriters = [0, 1, 2, 3]
const failuresMax = 12

export const noise = (seed: string, bytes: number): string =>
  createHash("shake128", { outputLength: bytes / 2 })
    .update(seed)
    .digest("hex")

export const itemsOf = (count: number): Array<[[number], Row]> =>
  Array.from({ length: count }, (_, n) => [
    [n],
    { code: noise(`${n}`, 16), state: `${n % 50}`, text: noise(`${n}`, 1_000) }
  ])

const msOf = (timestamp: bigint): number => Number(timestamp >> 18n)
const sum = (numbers: ReadonlyArray<number>): number => numbers.reduce((a, b) => a + b, 0)

export interface ShopOptions extends OpenOptions {
  readonly rowBytes?: number
}

export class Shop {
  readonly db: Database
  private readonly rowBytes: number

  private constructor(db: Database, rowBytes: number) {
    this.db = db
    this.rowBytes = rowBytes
  }

  static async open({ rowBytes = 200, ...options }: ShopOptions): Promise<Shop> {
    return new Shop(await open({ onEvent: () => {}, ...options }), rowBytes)
  }

  /** One transaction that inserts a row, changes or deletes another, and sends a job. */
  order(writer: number): Promise<{ readonly n: number; readonly ms: number }> {
    return this.db.transaction(async (tx) => {
      const n = ((await tx.in(heads).get([writer])) ?? 0) + 1
      await tx.in(heads).put([writer], n)
      await tx.in(orders).insert([writer, n], this.rowOf(writer, n, "new"))
      if (n % 3 === 0) await tx.in(orders).delete([writer, n - 1])
      else if (n > 1) await tx.in(orders).put([writer, n - 1], this.rowOf(writer, n - 1, "paid"))
      await tx.in(mails).send([writer, n])
      return { n, ms: msOf(await tx.timestamp()) }
    })
  }

  /** A writer continues after a failure, as a server does. The first failure is thrown at the end. */
  async work(ack: Ack, rounds: number, { pauseMs = 0 } = {}): Promise<void> {
    const { db } = this
    let mailed = await db.in(sent).count()
    const consumer = db.in(mails).consume(async (job) => {
      await db.transaction((tx) => Promise.all([tx.in(sent).insert(job.value, true), job.done(tx)]))
      ack("mails", ++mailed)
    })
    const round = async (writer: number): Promise<void> => {
      const { ms, n } = await this.order(writer)
      ack(`order-${writer}`, n)
      ack("time", ms)
      if (n % 4 === 1) await db.raw.put(`raw-${writer}`, `${n}`).then(() => ack(`raw-${writer}`, n))
      if (pauseMs > 0) await Bun.sleep(pauseMs)
    }
    const failures: Array<unknown> = []
    const write = async (writer: number): Promise<void> => {
      for (let i = 0; i < rounds && failures.length < failuresMax; i++) {
        await round(writer).catch((error) => failures.push(error))
      }
    }
    await Promise.all(allWriters.map(write))
    await consumer.stop()
    if (failures.length > 0) throw failures[0]
  }

  /** Checks rows, indexes, jobs and timestamps. Returns the number of each writer's last transaction. */
  async verify(acked: Acked): Promise<ReadonlyArray<number>> {
    const { db } = this
    const lasts = await Promise.all(allWriters.map((writer) => this.verifyRows(writer, acked)))
    ok((await db.checkIndexes(orders)).faults + (await db.checkIndexes(items)).faults === 0, "wrong: an index")
    const [done, left] = [await db.in(sent).count(), sum(Object.values(await db.in(mails).counts()))]
    ok(
      done >= acked("mails") && done + left === sum(lasts),
      `wrong: ${done} jobs done and ${left} left, of ${sum(lasts)}`
    )
    ok(msOf(await db.snapshot().timestamp()) >= acked("time"), "wrong: the timestamps went back")
    return lasts
  }

  async rawText(key: string): Promise<string> {
    return new TextDecoder().decode(await this.db.raw.get(key))
  }

  private async verifyRows(writer: number, acked: Acked): Promise<number> {
    const last = (await this.db.in(heads).get([writer])) ?? 0
    const least = acked(`order-${writer}`)
    ok(last >= least, `lost: ${least - last} of ${least} acknowledged transactions`)
    const numbers = Array.from({ length: last }, (_, i) => i + 1).filter((n) => n === last || n % 3 !== 2)
    const expected = numbers.map((n) => [[writer, n], this.rowOf(writer, n, n === last ? "new" : "paid")])
    const found = (
      await this.db
        .in(orders)
        .list({ prefix: [writer] })
        .toArray()
    ).map(([key, row]) => [key, row])
    ok(isDeepStrictEqual(found, expected), `wrong: the rows are not those of ${last} transactions`)
    ok(Number(await this.rawText(`raw-${writer}`)) >= acked(`raw-${writer}`), "lost: an acknowledged raw write")
    return last
  }

  private rowOf(writer: number, n: number, state: string): Row {
    const code = `${writer}-${n}`
    return { code, state, text: noise(code, this.rowBytes) }
  }
}

export const withShop = async <A>(options: ShopOptions, use: (shop: Shop) => Promise<A>): Promise<A> => {
  const shop = await Shop.open(options)
  try {
    return await use(shop)
  } finally {
    await shop.db.close()
  }
}
