/** The cases on an embedded store. */

import assert from "node:assert/strict"
import { join } from "node:path"
import { open as openBytes } from "@reefkv/embedded"
import { collection, open, queue, unchecked } from "reefkv"
import { sized } from "../tiny.ts"
import { type Comparison, cpuMsOf } from "./Comparison.ts"

const timeoutMs = 120_000
const numbers = (count: number): Array<number> => Array.from({ length: count }, (_, i) => i)
const rows = collection("rows", { key: [Number], value: unchecked<string>() })

export const versions = async (directory: string): Promise<Array<Comparison>> => {
  const keys = sized(500, 5)
  const scans = async (count: number) => {
    const path = join(directory, String(count))
    {
      await using kv = await openBytes(path)
      for (const round of numbers(count)) {
        await kv.transaction((tx) => numbers(keys).map((i) => tx.put(`k/${1000 + i}`, `${round}`.padEnd(200, "v"))), {
          timeoutMs
        })
      }
    }
    await using kv = await openBytes(path)
    const scan = (reverse: boolean) =>
      cpuMsOf(15, async () =>
        assert.equal((await kv.snapshot({ timeoutMs }).scan({ prefix: "k/", reverse }).toArray()).length, keys)
      )
    return { forward: await scan(false), reverse: await scan(true) }
  }
  const [large, small] = [await scans(sized(100, 2)), await scans(sized(10, 1))]
  return [
    { what: "scan of 500 keys with 100 versions, and with 10", largeMs: large.forward, smallMs: small.forward },
    { what: "the same in reverse", largeMs: large.reverse, smallMs: small.reverse }
  ]
}

export const deletedRows = async (directory: string): Promise<Array<Comparison>> => {
  const deleted = sized(10_000, 10)
  const measure = async (db: Awaited<ReturnType<typeof open>>, what: string): Promise<Comparison> => {
    const first = (from: number) =>
      cpuMsOf(9, async () => {
        const [found] = await db
          .in(rows)
          .list({ from: [from], limit: 1 })
          .toArray()
        assert.equal(found?.[0][0], deleted)
      })
    return { what, largeMs: await first(0), smallMs: await first(deleted) }
  }
  const results: Array<Comparison> = []
  {
    await using db = await open(directory)
    await db.in(rows).putMany(numbers(deleted + 100).map((i) => [[i], "v".repeat(100)]))
    await db.transaction((tx) => Promise.all(numbers(deleted).map((i) => tx.in(rows).delete(i))), { timeoutMs })
    results.push(await measure(db, "first row behind 10,000 deleted ones, and behind none"))
  }
  await using db = await open(directory)
  return [...results, await measure(db, "the same after a restart")]
}

export const queueTraffic = async (directory: string): Promise<Array<Comparison>> => {
  await using db = await open(directory)
  const jobs = queue("jobs", { value: unchecked<number>() })
  let left = 0
  let onEmpty = (): void => {}
  await using _ = db.in(jobs).consume(() => (--left === 0 ? onEmpty() : undefined), { concurrency: 100 })
  const pass = async (count: number): Promise<void> => {
    left = count
    const empty = new Promise<void>((resolve) => {
      onEmpty = resolve
    })
    await db.transaction((tx) => Promise.all(numbers(count).map((i) => tx.in(jobs).send(i))))
    await empty
  }
  // The consumer ends the message, and looks for more, after its function has returned.
  const one = () => cpuMsOf(sized(9, 1), () => pass(1).then(() => Bun.sleep(100)))
  const smallMs = await one()
  for (const _ of numbers(10)) await pass(sized(1000, 1))
  return [{ what: "one message after 10,000 others, and before", largeMs: await one(), smallMs }]
}

export const manyKeys = async (directory: string): Promise<Array<Comparison>> => {
  await using db = await open(directory)
  const stored = sized(100_000, 100)
  await db.in(rows).putMany(numbers(stored).map((i) => [[i], "v".repeat(20)]))
  const getMany = (count: number) => {
    const keys = numbers(count).map((i): [number] => [i])
    return cpuMsOf(3, () => db.transaction((tx) => tx.in(rows).getMany(keys), { timeoutMs }))
  }
  const largeMs = await getMany(stored)
  return [
    { what: "getMany of 100,000 keys in a transaction, and of 10,000", largeMs, smallMs: await getMany(stored / 10) }
  ]
}
