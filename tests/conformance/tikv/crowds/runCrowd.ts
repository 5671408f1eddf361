/** Runs a crowd of the sweep (tests/product/crowds) on a collection, in real time, and checks its results and its rows. */
import { deepEqual } from "node:assert/strict"
import { hex, makeKeyCodec } from "@reefkv/wire"
import { collection, type Database, unchecked } from "reefkv"
import { packKey } from "../../../../packages/database/src/format/key.ts"
import { rowKeyOf } from "../../../../packages/database/src/format/layout.ts"
import { crowds, layouts, type Operations, upTo } from "../../../product/crowds/crowds.ts"
import { until } from "../PdApi.ts"
import type { TikvCluster } from "../TikvCluster.ts"

export interface Setting {
  readonly cluster: TikvCluster
  /** The name of a new collection. */
  readonly name: string
  /** The callers take them in turn. */
  readonly clients: ReadonlyArray<Database>
  /** Makes the writes beside the callers. */
  readonly rival: Database
}

export interface Case {
  readonly crowd: string
  readonly layout: keyof typeof layouts
  readonly callers: number
  /** How long each run of a function waits between its reads and its writes. */
  readonly waitMs: number
}

const otherEveryMs = 20
/** Inserts keep the readers of a range from committing on TiKV, so they must end. */
const insertsMax = 20

/** The layouts expect a region to begin at the row "m". */
const split = async ({ api, options }: TikvCluster, name: string): Promise<void> => {
  const codec = makeKeyCodec(options.apiVersion ?? "V1", "txn")
  const key = hex(codec.encodeRegionKey(rowKeyOf(name, packKey(["m"])))).toUpperCase()
  const regionOfKey = async () => (await api.regions()).findLast(({ start_key }) => start_key <= key)
  const region_id = (await regionOfKey())?.id
  await api.call("v1/operators", { name: "split-region", region_id, policy: "usekey", keys: [key] })
  await until("the region has split", async () => (await regionOfKey())?.start_key === key)
}

export const runCrowd = async (
  { clients, cluster, name, rival }: Setting,
  { callers, crowd, layout, waitMs }: Case
) => {
  const { inRange, outside, range } = layouts[layout]
  const { needsReservation, other, read, results = () => [] } = crowds[crowd]!
  const rows = collection(name, { key: [String], value: unchecked<number>() })
  if (layout !== "one region") await split(cluster, name)
  // Each client loads the collection's shape now, so that the crowd sends only its own requests.
  for (const db of [rival, ...clients]) await db.in(rows).put("z", 0)
  /** No crowd lowers a value, so each row must end with the highest value that was acknowledged. */
  const acknowledged = new Map([["z", 0]])

  const transact = async (db: Database, body: (t: Operations) => unknown): Promise<unknown> => {
    const { result, writes } = await db.transaction(async (tx) => {
      const table = tx.in(rows)
      const list = () => table.list({ from: range[0], to: range[1] })
      const writes = new Map<string, number>()
      const result = await body({
        inRange,
        outside,
        get: async (key) => (await table.get(key)) ?? 0,
        put: (key, value) => {
          writes.set(key, value)
          return value
        },
        count: () => list().count(),
        list: async () => (await list().toArray()).length
      })
      for (const [key, value] of writes) await table.put(key, value)
      return { result, writes }
    })
    for (const [key, value] of writes) acknowledged.set(key, Math.max(value, acknowledged.get(key) ?? 0))
    return result
  }

  const allHaveRead = Promise.withResolvers<void>()
  const firstChange = Promise.withResolvers<void>()
  const runs = upTo(callers).map(() => 0)
  let reads = 0
  const call = (id: number) =>
    transact(clients[id % clients.length]!, async (t) => {
      const write = await read(t, id)
      if (++runs[id]! === 1 && ++reads === callers) allHaveRead.resolve()
      await (other === undefined ? allHaveRead : firstChange).promise
      if (waitMs > 0) await Bun.sleep(waitMs)
      return write()
    })
  let isOver = false
  const writeBeside = async () => {
    if (other === undefined) return
    await allHaveRead.promise
    for (let nth = 0; !isOver && nth < (needsReservation ? insertsMax : other.times); nth++) {
      await transact(rival, (t) => other.write(t, nth))
      firstChange.resolve()
      await Bun.sleep(otherEveryMs)
    }
  }

  const calling = Promise.all(upTo(callers).map(call)).finally(() => {
    isOver = true
  })
  const [answers] = await Promise.all([calling, writeBeside()])
  const numbers = answers.filter((answer) => answer !== undefined).map(Number)
  deepEqual(
    numbers.sort((a, b) => a - b),
    results(callers)
  )
  const stored = await rival.in(rows).list().toArray()
  deepEqual(new Map(stored.map(([[key], value]) => [key, value])), acknowledged)
  return { runsMax: Math.max(...runs), runsMean: runs.reduce((a, b) => a + b) / callers }
}
