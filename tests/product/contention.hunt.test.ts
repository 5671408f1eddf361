/** Serializable transactions of different processes, whose retries do not take turns. Virtual time keeps the load out of it. */
import { expect, setDefaultTimeout, test } from "bun:test"
import { collection, unchecked } from "reefkv"
import { simulate } from "reefkv/testing"

setDefaultTimeout(120_000)

const rows = collection("rows", { key: [String], value: unchecked() })
const upTo = (count) => Array.from({ length: count }, (_, i) => i)

/** Each row holds the number of the rows before it. An error fails the test, instead of restarting its process. */
const contend = (processes, work, rowCount) =>
  simulate({
    seeds: 1,
    faults: false,
    options: { isolation: "serializable", timeoutMs: 2_000 },
    state: () => ({ errors: [] }),
    processes: Object.fromEntries(
      upTo(processes).map((i) => [
        `writer${i}`,
        (db, { name, state }) => work(db, name).catch((error) => state.errors.push(error.message))
      ])
    ),
    check: async (db, { state }) => {
      expect(state.errors).toEqual([])
      const numbers = (await db.in(rows).list().toArray()).map(([, number]) => number)
      expect(numbers.sort((a, b) => a - b)).toEqual(upTo(rowCount))
    }
  })

const append = (db, id, rowsMax = Number.POSITIVE_INFINITY) =>
  db.transaction(async (tx) => {
    const taken = await tx.in(rows).count()
    if (taken < rowsMax) await tx.in(rows).insert([id], taken)
  })

test("twenty bookings for three seats from twenty processes all end", () =>
  contend(20, (db, name) => append(db, name, 3), 3))

test("five processes that read and extend one range commit each transaction within two seconds", () => {
  const appendTen = async (db, name) => {
    for (const i of upTo(10)) await append(db, `${name} ${i}`)
  }
  return contend(5, appendTen, 50)
})
