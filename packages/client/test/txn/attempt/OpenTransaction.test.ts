/** What a transaction's function can do, and how an attempt ends. */
import { describe, expect, test } from "bun:test"
import { getEventListeners } from "node:events"
import { Effect, Stream } from "effect"
import type { OpenTransaction } from "../../../src/txn/attempt/OpenTransaction.ts"
import { holdEveryMs } from "../../../src/txn/history/Holds.ts"
import { Cursor } from "../../../src/txn/reads/Cursor.ts"
import { batchGet, get, getAsync, scan } from "../../../src/txn/reads/effectReads.ts"
import { countWith, readWith } from "../../reads.ts"
import { bytes, conflictOn, type Scripted, scripted, text } from "../scripted.ts"

/** Runs `use` in a transaction, and reports a failed expectation. */
const inside = async (t: Scripted, use, options = {}) => expect(await t.run(use, options)).toBe("committed")
const never = () => new Promise(() => {})

const readsOf = (reader) => ({
  get: (key) => get(reader, key),
  getAsync: (key) => getAsync(reader, key),
  batchGet: (keys) => batchGet(reader, keys),
  scan: (options) => scan(reader, options)
})
const reads = {
  get: (t, reader) => t.effect(reader.get("a")),
  getAsync: (_, reader) => reader.getAsync("a"),
  batchGet: async (t, reader) => (await t.effect(reader.batchGet(["a", "b"])))[0],
  scan: async (t, reader) => (await t.effect(Stream.runCollect(reader.scan({ start: "a", end: "b" }))))[0]?.[1]
}

test("a deleted insert needs no read", async () => {
  const t = scripted()
  await t.run((txn) => {
    txn.insert("b", "1")
    txn.delete("b")
  })
  expect(t.requests("batchGet")).toBeEmpty()
  expect(t.requests("prewrite")).toHaveLength(1)
})

describe("reads", () => {
  test.each(Object.entries(reads))("%s returns a copy of the transaction's own write", async (_, read) => {
    const t = scripted()
    await inside(t, async (txn) => {
      txn.put("a", "1")
      const frozen = txn.frozen()
      ;(await read(t, txn)).fill(0)
      expect(text(await read(t, txn))).toBe("1")
      txn.delete("a")
      expect([await read(t, txn), text(await read(t, readsOf(frozen)))]).toEqual([undefined, "1"])
    })
  })

  test("getForUpdate locks a key once, and returns a copy", async () => {
    const t = scripted()
    t.values.set("a", "1")
    await inside(t, async (txn) => {
      ;(await t.effect(txn.getForUpdate("a"))).fill(0)
      expect(text(await t.effect(txn.getForUpdate("a")))).toBe("1")
    })
    expect(t.requests("pessimisticLock")).toHaveLength(1)
  })

  test("lock takes the primary key first, and no key twice", async () => {
    const t = scripted()
    await inside(t, async (txn) => {
      for (const keys of ["", "cab", "ca", "ade"]) await t.effect(txn.lock([...keys]))
      expect(t.storeLog()).toEqual(["c", "ab", "de"].map((keys) => `pessimisticLock ${keys}`))
    })
  })

  test("a scan or a lookup that has ended keeps no old values of the buffer", async () => {
    const t = scripted()
    await inside(t, async (txn) => {
      await reads.scan(t, txn)
      await t.effect(readWith(txn.reader, { keys: [bytes("a")], rowPrefix: bytes("r") }))
      expect(txn.writes.history).toBeUndefined()
    })
  })

  test.each(["get", "getAsync", "batchGet", "scan", "count"])(
    "a lasting transaction holds its snapshot with the key of its last %s",
    async (name) => {
      const t = scripted()
      await inside(t, async (txn) => {
        expect(txn.held(holdEveryMs)).toBeUndefined()
        const count = () => t.effect(countWith(txn.reader, { start: bytes("a"), end: bytes("b") }, 9, false))
        await { ...reads, count }[name](t, txn)
        await t.effect(Stream.runCollect(txn.scan({ end: "b" })))
        expect([t.holds.has(txn), txn.held(holdEveryMs / 2 - 1)]).toEqual([true, undefined])
        expect(txn.held(holdEveryMs / 2)).toEqual({ ts: t.issued[0], key: bytes("a") })
      })
    }
  )

  test.each(["snapshot", "serializable"])("a %s commit fails if the read set has overflowed", async (isolation) => {
    const body = (txn) => {
      Object.assign(txn.recordedReads().readSet, { isOverflowed: true })
      txn.put("a", "1")
    }
    expect(await scripted().run(body, { isolation })).toMatchObject({ code: "too-large" })
  })

  test.each([
    ["snapshot", ["p"]],
    ["serializable", ["p", "r"]]
  ])("with the isolation %s, the read set gets %p, but no written key", async (isolation, expected) => {
    const t = scripted()
    t.values.set("p", "1")
    const body = async (txn) => {
      await t.effect(txn.timestamp)
      txn.put("w", "1")
      for (const key of ["p", "w"]) txn.relyOnPresence(bytes(key))
      for (const key of ["r", "w"]) txn.recordRead(bytes(key), undefined)
      expect([...txn.recorded.readSet.keys.values()].map(({ key }) => text(key))).toEqual(expected)
      expect(["w", "r", "z"].map((key) => txn.canConflict(bytes(key)))).toEqual([true, expected.includes("r"), false])
    }
    await inside(t, body, { isolation })
  })
})

describe("an attempt", () => {
  test("refuses every call after its end", async () => {
    const t = scripted()
    let ended: OpenTransaction
    let frozen: ReturnType<OpenTransaction["frozen"]>
    await inside(t, (txn) => {
      ended = txn
      frozen = txn.frozen()
    })
    const calls = [
      ...Object.values(reads).flatMap((read) => [() => read(t, ended), () => read(t, readsOf(frozen))]),
      ...["put", "insert", "delete", "limitCommit"].map((name) => async () => ended[name]("a", "1")),
      async () => ended.allowTimeFor(1, 1),
      async () => ended.relyOnPresence(bytes("a")),
      async () => frozen.timestampNow(),
      () => t.effect(ended.lock([]))
    ]
    for (const call of calls) await expect(call()).rejects.toThrow("the transaction has ended")
    expect([t.log, t.holds.size]).toEqual([[], 0])
  })

  test.each(["snapshot", "serializable"])("with the isolation %s refuses a page after its end", async (isolation) => {
    const t = scripted()
    const cursor = new Cursor({ start: bytes("a"), end: bytes("z") }, 9, false)
    let reader: OpenTransaction["reader"]
    const body = async (txn) => {
      reader = txn.reader
      txn.put("a", "1")
      cursor.advance((await t.effect(readWith(reader, cursor.request))).page)
    }
    await inside(t, body, { isolation })
    await expect(t.effect(readWith(reader, cursor.request))).rejects.toThrow("the transaction has ended")
  })

  test("sends each kind of write, and renews a limit once that was given twice", async () => {
    const t = scripted()
    let renewals = 0
    const limit = { timestamp: 1n, renew: Effect.sync(() => BigInt(++renewals) << 62n) }
    await inside(t, (txn) => [
      txn.put("a", "1"),
      txn.delete("b"),
      txn.insert("c", "1"),
      ...[limit, limit].map(txn.limitCommit)
    ])
    expect([t.requests("prewrite")[0].mutations.map(({ op }) => op), renewals]).toEqual([[0, 1, 4], 1])
  })

  test.each([
    ["deadline", 110, () => {}],
    ["closed", 50, (_, aborter) => aborter.abort("why")],
    ["closed", 50, (t) => t.parts.bodies.close()]
  ])("that hangs is abandoned with %s after %d ms, and its lock is removed", async (reason, endMs, end) => {
    const t = scripted()
    const aborter = new AbortController()
    let open: OpenTransaction
    let signal: AbortSignal
    const body = async (txn) => {
      ;[open, signal] = [txn, txn.signal]
      await t.effect(txn.lock(["a"]))
      await t.time.pause(50)
      end(t, aborter)
      await never()
    }
    const error = await t.run(body, { timeoutMs: 100, signal: aborter.signal })
    expect([error.reason, t.time.nowMs, signal.reason, open.knownTimestamp]).toEqual([reason, endMs, error, undefined])
    await expect(t.effect(open.timestamp)).rejects.toBe(error)
    await t.wait(5_000)
    expect(t.storeLog()).toEqual(["pessimisticLock a", "pessimisticRollback a"])
    expect(getEventListeners(aborter.signal, "abort")).toEqual([])
  })

  test("has an aborted signal if that is first used after the attempt was abandoned", async () => {
    let open: OpenTransaction
    await scripted().run((txn) => {
      open = txn
      return never()
    })
    expect(open.signal.aborted).toBe(true)
  })

  test.each(["aborted", "closed"])("does not run its function if it is %s from the start", async (how) => {
    const t = scripted()
    const aborter = new AbortController()
    if (how === "closed") t.parts.bodies.close()
    else aborter.abort()
    let runs = 0
    const options = { signal: aborter.signal }
    const viaEffect = await t.effect(Effect.flip(t.client.transaction(() => Effect.sync(() => runs++), options)))
    expect([(await t.run(() => runs++, options)).reason, viaEffect.reason, runs]).toEqual(["closed", "closed", 0])
    expect(getEventListeners(aborter.signal, "abort")).toEqual([])
  })

  test.each([
    [109, "before the commit"],
    [110, "while its function was running"]
  ])("that never waits is stopped only after its grace time: at %d ms it times out %s", async (nowMs, message) => {
    const t = scripted()
    const body = (txn) => {
      t.time.nowMs = nowMs
      for (let i = 0; i < 256; i++) txn.put("a", "1")
    }
    expect((await t.run(body, { timeoutMs: 100 })).message).toContain(message)
  })

  test("is not abandoned after its function has ended", async () => {
    const t = scripted()
    let open: OpenTransaction
    t.on("prewrite", () => {
      t.time.nowMs = 200
      open.onDue()
      // The store committed in time, and only its reply is late.
      return { onePcCommitTs: t.issued[0] + 1n }
    })
    const body = (txn) => {
      open = txn
      txn.put("a", "1")
    }
    await inside(t, body, { timeoutMs: 100 })
    expect([open.signal.aborted, t.parts.bodies.running.all()]).toEqual([false, []])
  })

  test("measures how long its function ran, and which transaction has won against it", async () => {
    const t = scripted()
    const attempts = []
    t.on("prewrite", t.after(500, conflictOn("a", 77n)))
    await inside(
      t,
      (txn) => {
        attempts.push(txn)
        txn.put("a", "1")
        return t.time.pause(30)
      },
      { attempts: 2 }
    )
    expect(attempts).toMatchObject([{ runMs: 30, winnerTs: 77n }, { runMs: 30 }])
  })

  test("keeps its rerun lock during a slow commit", async () => {
    const t = scripted()
    t.on("prewrite", conflictOn("a"), t.after(900))
    await inside(t, (txn) => txn.put("a", "1"), { attempts: 2 })
    expect(t.requests("pessimisticRollback")).toEqual([])
  })

  test("exempts only the first lock of a rerun from deadlock detection", async () => {
    const t = scripted()
    t.on("prewrite", conflictOn("a"))
    const body = async (txn) => {
      for (const key of ["b", "c"]) await t.effect(txn.lock([key]))
      txn.put("a", "1")
    }
    await inside(t, body, { attempts: 2 })
    expect(t.requests("pessimisticLock").map(({ isFirstLock }) => isFirstLock)).toEqual([
      false,
      false,
      true,
      false,
      false
    ])
  })

  test("that ends while it waits for its first lock lets the next transaction ask", async () => {
    const t = scripted()
    t.on("pessimisticLock", t.after(900))
    await inside(t, (txn) => {
      void t.effect(Effect.exit(txn.lock(["a"])))
      return t.time.pause(10)
    })
    await inside(t, (txn) => t.effect(txn.lock(["a"])))
    expect(t.time.nowMs).toBe(10)
  })
})

describe("allowTimeFor", () => {
  test.each([
    [
      [
        [10_000, 0],
        [10_000, 0]
      ],
      25_000,
      4_000
    ],
    [
      [
        [0, 2 ** 22],
        [0, 2 ** 22]
      ],
      23_192,
      4_000
    ],
    [[[400_000, 0]], 215_000, 10_000]
  ])("with %j gives a timeout of %d ms and a TTL of %d ms", async (calls, deadlineMs, lockTtl) => {
    const t = scripted()
    await inside(t, (txn) => {
      for (const call of calls) txn.allowTimeFor(...call)
      expect(txn.deadlineMs).toBe(deadlineMs)
      for (const key of "abcde") txn.put(key.repeat(900), "1")
    })
    expect(t.requests("prewrite")[0].lockTtl).toBe(lockTtl)
  })

  test("does not extend a timeout that the call has set, unlike the size of a commit without one", async () => {
    const deadlines = []
    for (const timeoutMs of [15_000, undefined]) {
      let open: OpenTransaction
      const body = (txn) => {
        open = txn
        for (const key of "abcde") txn.put(key.repeat(1_023), "1")
      }
      await inside(scripted(), body, { timeoutMs })
      deadlines.push(open.deadlineMs)
    }
    expect(deadlines).toEqual([15_000, 15_007])
  })
})

describe("presumed absence", () => {
  test("is refused in a last attempt, in an inner transaction, and after a lock", async () => {
    const t = scripted()
    const answers = []
    const ask = (txn) => void answers.push(txn.presumeAbsence() !== undefined)
    await inside(t, ask, { attempts: 2 })
    await inside(t, ask, { attempts: 1 })
    await inside(t, () => t.start(ask, { attempts: 2 }))
    await inside(
      t,
      async (txn) => {
        await t.effect(txn.lock(["a"]))
        ask(txn)
      },
      { attempts: 2 }
    )
    expect(answers).toEqual([true, false, false, false])
  })

  test("can be given up, and the function then runs again without a commit or a backoff", async () => {
    const t = scripted()
    const body = (txn) => {
      const presumption = txn.presumeAbsence()
      if (presumption === undefined) return txn.put("b", "1")
      txn.put("a", "1")
      presumption.stop()
    }
    await inside(t, body, { attempts: 9 })
    expect([t.storeLog(), t.time.nowMs]).toEqual([["prewrite:1pc b"], 0])
  })
})
