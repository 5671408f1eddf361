/** The writes of the trials' sample, and the reads that compare a database with them. */
import { isDeepStrictEqual } from "node:util"
import type { Database } from "../../../packages/reefkv/src/index.ts"
import { collection, unchecked } from "./product.ts"

interface Order {
  readonly customer: number
  readonly reference: string
  readonly note: string
}

export const orders = collection("orders", {
  key: [Number],
  value: unchecked<Order>(),
  unique: ["reference"],
  index: ["customer"]
})

/** Orders by their ids, and raw values by their keys. A deleted key has the value undefined. */
export type Model = Map<number | string, Order | string | undefined>

export interface Workload {
  readonly count: number
  /** Chooses the keys that later rounds change. */
  readonly seed: number
}

export const rounds = [0, 1, 2] as const

/** Later rounds overwrite and delete a part of the keys. Values are short, long, and longer than a page. */
const stepsOf = ({ count, seed }: Workload, round: number) => {
  const ids = Array.from({ length: count }, (_, id) => id).filter((id) => (id + seed) % (2 * round + 1) === 0)
  return Array.from({ length: Math.ceil(ids.length / 20) }, () => {
    const rows = ids.splice(0, 20).map((id): [[number], Order] => {
      const note = `note-${id}-round-${round}`.padEnd(id % 97 === 0 ? 6_000 : id % 4 === 0 ? 400 : 40, ".")
      return [[id], { customer: (id + round) % 17, reference: `R${id}/${round}`, note }]
    })
    const [[first]] = rows[0]!
    return {
      rows,
      expires: first % 3 === 0,
      deleted: first + 1,
      raw: [`raw/${first}`, `raw-${first}-round-${round}`] as const
    }
  })
}

export const writeRound = async (db: Database, workload: Workload, round: number): Promise<void> => {
  for (const { deleted, expires, raw, rows } of stepsOf(workload, round)) {
    await db.in(orders).putMany(rows, expires ? { ttl: "36500d" } : {})
    await db.in(orders).delete(deleted)
    await db.raw.put(...raw)
  }
}

/** The content after all rounds. */
export const modelOf = (workload: Workload): Model => {
  const model: Model = new Map()
  for (const { deleted, raw, rows } of rounds.flatMap((round) => stepsOf(workload, round))) {
    for (const [[id], order] of rows) model.set(id, order)
    model.set(deleted, undefined).set(...raw)
  }
  return model
}

export const read = (db: Database, key: number | string) =>
  typeof key === "number" ? db.in(orders).get(key) : db.raw.getString(key)

/** Gets each key, lists the collection, and compares the indexes with the rows. */
export const checkReads = async (db: Database, model: Model) => {
  const ids = [...model].flatMap(([key, value]) => (typeof key === "number" && value !== undefined ? key : []))
  const expected = ids.sort((a, b) => a - b).map((id) => model.get(id))
  const answers = await Promise.allSettled([
    ...[...model].map(async ([key, value]) => isDeepStrictEqual(await read(db, key), value)),
    db
      .in(orders)
      .list()
      .toArray()
      .then((rows) =>
        isDeepStrictEqual(
          rows.map(([, value]) => value),
          expected
        )
      ),
    db.checkIndexes(orders).then(({ examples }) => examples.length === 0)
  ])
  return {
    wrong: answers.filter((answer) => answer.status === "fulfilled" && !answer.value).length,
    failed: answers.filter((answer) => answer.status === "rejected").length
  }
}
