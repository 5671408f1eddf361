/** A single write that has read nothing starts at a timestamp that an earlier prewrite has returned. */
import { describe, expect, test } from "bun:test"
import { ownTransaction } from "../../../src/contract/ownTransaction.ts"
import { collected, conflictOn, lockOn, olderTs, refusal, scripted, writing } from "../scripted.ts"

const single = { ...ownTransaction, attempts: undefined }
const atSpare = ["prewrite:1pc:ts a"]
const atNewStart = ["timestamp", "prewrite:1pc:ts a"]

const inserting = (txn) => {
  txn.presumeAbsence()
  txn.insert("a", "new")
}

const start = () => {
  const t = scripted({ takesTimestamps: true })
  /** Returns the requests of a call that commits. */
  const requestsOf = async (body = writing("a"), options: object = single) => {
    t.log.length = 0
    expect(await t.run(body, options)).toBe("committed")
    await t.wait(0)
    return [...t.log]
  }
  const starts = () => t.requests("prewrite").map(({ startVersion }) => startVersion)
  return { ...t, requestsOf, starts }
}
const withSpare = async () => {
  const t = start()
  expect(await t.requestsOf()).toEqual(atNewStart)
  return t
}

describe("a single write needs one request", () => {
  test.each([
    ["a single write", writing("b"), single],
    ["a program's transaction", writing("b"), {}],
    ["a commit in two regions", writing("b", "x"), {}],
    ["an update", async (txn) => txn.put("b", `${await txn.getAsync("b")}`), single]
  ])("two seconds after %s", async (_, body, options) => {
    const t = start()
    t.on("prewrite", t.after(300), t.after(300))
    await t.requestsOf(body, options)
    await t.wait(2_000)
    expect(await t.requestsOf()).toEqual(atSpare)
  })

  test("also if the client, like a guest, gets timestamps only in a fiber", async () => {
    const t = start()
    t.pd.timestampAtOnce = (_, onFail) => onFail()
    expect([await t.requestsOf(), await t.requestsOf()]).toEqual([atNewStart, atSpare])
  })
})

test("no two transactions start at one spare, also after a repeated request", async () => {
  const t = await withSpare()
  t.on("prewrite", "lost")
  await t.requestsOf()
  const before = t.starts().length
  await t.time.until(Promise.all([..."abc"].map((key) => t.start(writing(key), single))))
  expect([before, new Set(t.starts()).size, t.issued.length]).toEqual([3, 5, 3])
})

test("the locks of a write at a spare live as long as those of any other", async () => {
  const t = await withSpare()
  await t.wait(2_000)
  await t.requestsOf()
  const [first, second] = t.requests("prewrite")
  expect(second.lockTtl - first.lockTtl).toBe(2_000)
})

describe("no spare is used", () => {
  test("once it is old", async () => {
    const t = await withSpare()
    await t.wait(2_500)
    expect(await t.requestsOf()).toEqual(atNewStart)
  })

  test("after the machine was suspended", async () => {
    const t = await withSpare()
    t.time.clock.currentTimeMillisUnsafe = () => t.time.nowMs + 60_000
    expect(await t.requestsOf()).toEqual(atNewStart)
  })

  test.each([
    ["by a program's transaction", { attempts: 5 }],
    ["by a last attempt", { ...single, attempts: 1 }]
  ])("%s", async (_, options) => {
    expect(await (await withSpare()).requestsOf(writing("a"), options)).toEqual(atNewStart)
  })

  test("by a function that asks for its timestamp, as for an expiry or an id", async () => {
    const t = await withSpare()
    const body = async (txn) => txn.put("a", `${await t.effect(txn.timestamp)}`)
    expect([await t.requestsOf(body), t.starts().at(-1)]).toEqual([atNewStart, t.issued.at(-1)])
  })

  test("while an undetermined transaction can still commit", async () => {
    const t = await withSpare()
    t.parts.floor.raise(1n, 2n)
    await t.requestsOf()
    expect(t.starts().at(-1)).toBe(t.issued[1])
  })
})

describe("a write at a spare runs again at once, with a new start and without locks", () => {
  test.each([
    ["a newer version", conflictOn("a")],
    ["a lock", lockOn("a", olderTs)],
    ["a garbage collection", refusal({ abort: collected })],
    ["a store that declines, because its scheduler was replaced", { lacksTimestamp: true }]
  ])("after %s", async (_, answer) => {
    const t = await withSpare()
    t.on("prewrite", answer)
    const calls = []
    const body = (txn) => {
      calls.push(txn.call)
      txn.put("a", "new")
    }
    expect(await t.requestsOf(body)).toEqual([...atSpare, ...atNewStart])
    expect([t.starts().at(-1), t.time.nowMs, calls[0].contention.key]).toEqual([t.issued[1], 0, undefined])
  })
})

describe("after a lost reply, and another client's write of the key", () => {
  test("a write at a spare that has committed does not run again", async () => {
    const t = await withSpare()
    t.on("prewrite", "lost", conflictOn("a"))
    t.on("checkSecondaryLocks", { commitTs: 9n })
    await t.requestsOf()
    expect(new Set(t.starts()).size).toBe(2)
  })

  test("one that has not committed is rolled back before it runs again", async () => {
    const t = await withSpare()
    t.on("prewrite", "lost", conflictOn("a"))
    const requests = await t.requestsOf()
    expect([requests[2], new Set(t.starts()).size]).toEqual(["checkSecondaryLocks a", 3])
  })

  test("one whose records may have been collected is undetermined", async () => {
    const t = await withSpare()
    t.on("prewrite", "lost", refusal({ abort: collected }))
    t.on("get", refusal({ abort: collected }))
    expect([(await t.run(writing("a"), single)).reason, new Set(t.starts()).size]).toEqual(["undetermined", 2])
  })
})

test("after a refused overwrite, only inserts use spares for a second", async () => {
  const t = await withSpare()
  t.on("prewrite", conflictOn("a"))
  await t.requestsOf()
  expect([await t.requestsOf(), await t.requestsOf(inserting)]).toEqual([atNewStart, atSpare])
  await t.wait(1_000)
  t.on("prewrite", conflictOn("a"))
  await t.requestsOf(inserting)
  expect(await t.requestsOf()).toEqual(atSpare)
})
