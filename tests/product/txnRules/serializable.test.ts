/** Each kind of read is validated, by the store within one region and by the client across regions. */
import { describe, expect, test } from "bun:test"
import type { Transaction } from "@reefkv/client"
import { Stream } from "effect"
import { countWith, readWith } from "../../../packages/client/test/reads.ts"
import { type Setting, start } from "./setting.ts"

const bytes = (key: string) => new TextEncoder().encode(key)
const range = { start: bytes("b"), end: bytes("f") }
const scan = (options) => (t: Setting, txn) => t.run(Stream.runDrain(txn.scan({ ...range, ...options })))
const lookUp = (request) => (t: Setting, txn) => t.run(readWith(txn.reader, request))

/** The keys "c" and "e" exist. Each read is followed by the changes that it depends on, and by those that it does not. */
const reads = {
  get: [(t, txn) => t.run(txn.get("c")), ["put c", "delete c"], ["put d"]],
  "getAsync of an absent key": [(_, txn) => txn.getAsync("d"), ["put d"], ["put c"]],
  batchGet: [(t, txn) => t.run(txn.batchGet(["c", "d"])), ["put c", "put d"], ["put e"]],
  scan: [scan({}), ["put b", "put c", "put e1", "delete c", "delete e"], ["put f"]],
  "scan with a limit": [scan({ limit: 1 }), ["put b", "put c"], ["put d"]],
  "reverse scan with a limit": [scan({ limit: 1, reverse: true }), ["put e", "put e1"], ["put d"]],
  count: [(t, txn) => t.run(countWith(txn.reader, range, 9, false)), ["put d", "delete c"], ["put f"]],
  "lookup of a key": [lookUp({ keys: [bytes("c")], rowPrefix: bytes("d") }), ["put c"], ["put d"]],
  "lookup of a page": [lookUp({ keys: [bytes("z")], page: { range, limit: 1, reverse: false } }), ["put b"], ["put d"]]
}

describe.each(["a", "x"])("a transaction that writes %s", (written) => {
  test.each(Object.entries(reads))("runs again only if the result of its %s has changed", async (_, kind) => {
    const [read, relevant, others] = kind
    await using t = await start()
    const repeated: Array<string> = []
    for (const change of [...relevant, ...others]) {
      await t.rival.transactionAsync((txn) => {
        for (const key of ["b", "d", "e1"]) txn.delete(key)
        for (const key of ["c", "e"]) txn.put(key, "old")
      })
      const [op, key] = change.split(" ")
      let runs = 0
      const body = async (txn) => {
        await read(t, txn)
        txn.put(written, "new")
        if (++runs === 1) await t.rival.transactionAsync((rival) => rival[op](key, "changed"))
        else repeated.push(change)
      }
      await t.client.transactionAsync(body, { isolation: "serializable" })
      await t.pause(1)
    }
    expect(repeated).toEqual(relevant)
  })
})

test("a scan cannot begin after its serializable transaction has ended", async () => {
  await using t = await start()
  let reads: Transaction
  const body = async (txn) => {
    await txn.getAsync("b")
    reads = txn
    txn.put("a", "new")
  }
  await t.client.transactionAsync(body, { isolation: "serializable" })
  await expect(t.run(Stream.runDrain(reads.scan(range)))).rejects.toThrow("ended")
})

test("a direct count includes the buffered writes, and an empty range needs no request", async () => {
  await using t = await start()
  await t.rivalPut("c")
  await t.client.transactionAsync(async (txn) => {
    const backwards = { start: range.end, end: range.start }
    expect(await t.run(countWith(txn.reader, backwards, 9, false))).toEqual({ count: 0, rest: undefined })
    expect(t.sent).toEqual([])
    txn.put("d", "new")
    expect(await t.run(countWith(txn.reader, range, 9, false))).toEqual({ count: 2, rest: undefined })
    expect((await t.run(countWith(txn.reader, range, 1, false))).rest).toEqual({ ...range, start: bytes("c\0") })
  })
})
