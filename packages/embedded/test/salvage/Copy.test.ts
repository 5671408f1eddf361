import { expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { BulkLoad } from "@reefkv/engine-sqlite"
import { decodeStoredLock, encodeLock } from "@reefkv/storage"
import { concatBytes, encodeMemcomparable, KEYSPACE_ID_DEFAULT, keyspacePrefix, nextKey } from "@reefkv/wire"
import { Copy } from "../../src/salvage/Copy.ts"

const keyOf = (name: string) => concatBytes(keyspacePrefix("txn", KEYSPACE_ID_DEFAULT), Buffer.from(name))

const common = { primary: keyOf("primary"), startTs: 10n, ttlMs: 3_000, forUpdateTs: 0n, txnSize: 5n, minCommitTs: 0n }

/** One transaction has locked "a" to "d". The long value of "c" is missing, and "d" is locked without a change. */
const locks = [
  ["a", { type: "put", shortValue: Buffer.from("new") }],
  ["b", { type: "delete" }],
  ["c", { type: "put" }],
  ["d", { type: "lock" }]
] as const

test("a salvage that has lost data reports the keys of an unfinished commit, and keeps no lock without its value", () => {
  using cleanup = new DisposableStack()
  const directory = mkdtempSync(join(tmpdir(), "reefkv-copy-"))
  cleanup.defer(() => rmSync(directory, { recursive: true }))
  const load = new BulkLoad(directory)
  cleanup.defer(() => load.close({ checkpoint: false }))

  load.write((to) => {
    const copy = new Copy("V2", to)
    for (const [name, change] of locks) {
      const value = encodeLock({ ...common, ...change })
      copy.add("lock", { type: "row", key: encodeMemcomparable(keyOf(name)), value })
    }
    // The damaged range has the primary key, which decides whether the transaction has committed.
    copy.doubt("damage", { start: encodeMemcomparable(keyOf("p")), end: encodeMemcomparable(keyOf("q")) }, ["txn"])
    copy.finish()

    const unfinished = (name: string) => ({
      type: "doubtful",
      start: keyOf(name),
      end: nextKey(keyOf(name)),
      cause: "its commit was unfinished"
    })
    expect(copy.losses.filter(({ cause }) => cause !== "damage")).toEqual(["a", "b", "c"].map(unfinished))
    to.lock.flush()
    const types = Array.from(to.lock.rowsFrom(Buffer.alloc(0)), ([, value]) => decodeStoredLock(value).type)
    expect(types).toEqual(["put", "delete", "delete", "lock"])
  })
})
