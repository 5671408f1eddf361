/** An embedded store outlasts a full disk. */
import { expect, spyOn, test } from "bun:test"
import { useVirtualTime } from "../../../../tests/product/virtualTime.ts"
import { Journal } from "../../../engine-sqlite/src/journal/Journal.ts"
import { LogJournal } from "../../../engine-sqlite/src/log/LogJournal.ts"
import { open } from "../../src/clients/open.ts"
import { scratch } from "../scratch.ts"

useVirtualTime()

const failAppends = (journal: typeof Journal | typeof LogJournal, code: string) =>
  spyOn(journal.prototype, "append").mockImplementation(() => {
    throw Object.assign(new Error(code), { code })
  })

test.each([
  ["the data", "ENOSPC", "sqlite", Journal],
  ["the data", "ENOSPC", "rocksdb", Journal],
  ["the Raft log", "ENOSPC", "sqlite", LogJournal]
])("the store continues after writes to %s have failed with %s on %s", async (_, code, engine, journal) => {
  using files = scratch()
  const [warnings, damages] = [[], []]
  await using kv = await open({
    directory: files.source,
    engine,
    timeoutMs: 2_000,
    onStoreWarning: (message) => warnings.push(message),
    onDamage: (message) => damages.push(message)
  })
  await kv.put("before", "1")
  {
    using _failing = failAppends(journal, code)
    const underWay = await kv.put("under way", "2").catch((error) => error)
    expect(underWay.reason).toBe("undetermined")
    expect(underWay.message).not.toContain("was not applied")
    const later = await kv.put("later", "3").catch((error) => error)
    expect([later.reason, later.message]).toEqual(["deadline", expect.stringContaining(code)])
  }
  await kv.put("after", "4")
  const keys = ["before", "under way", "later", "after"]
  expect(await Promise.all(keys.map((key) => kv.getString(key)))).toEqual(["1", "2", undefined, "4"])
  expect(warnings).toContainEqual(expect.stringContaining("waits until it can write"))
  expect(damages).toEqual([])
})

test("a store that waits for space can be closed, and keeps its acknowledged writes", async () => {
  using files = scratch()
  const kv = await open({ directory: files.source, timeoutMs: 2_000, onStoreWarning() {}, onDamage() {} })
  await kv.put("before", "1")
  {
    using _failing = failAppends(LogJournal, "ENOSPC")
    expect(await kv.put("under way", "2").catch((error) => error)).toMatchObject({ reason: "undetermined" })
    await kv.close()
  }
  await using again = await open(files.source)
  expect(await again.getString("before")).toBe("1")
})
