import { describe, expect, test } from "bun:test"
import { kvrpcpb } from "@reefkv/wire"
import { KeyLatches } from "../../src/command/KeyLatches.ts"
import { rawBatchPut } from "../../src/raw/batchPut.ts"
import { rawCompareAndSwap } from "../../src/raw/compareAndSwap.ts"
import { rawDelete } from "../../src/raw/delete.ts"
import { rawGet } from "../../src/raw/get.ts"
import { rawPut } from "../../src/raw/put.ts"
import { bytes, makeWorld, text, type World } from "../support/world.ts"

const withWorld = async (body: (w: World) => Promise<void>, latchWaitersMax = 1_024): Promise<void> => {
  const w = await makeWorld({ latchWaitersMax })
  try {
    await body(w)
  } finally {
    await w.close()
  }
}
const cas = (w: World, previous: string | undefined, value: string, part: Partial<kvrpcpb.RawCASRequest> = {}) =>
  w.call(
    rawCompareAndSwap,
    kvrpcpb.RawCASRequest.create({
      context: w.context(),
      key: bytes("k"),
      value: bytes(value),
      ...(previous === undefined ? { previousNotExist: true } : { previousValue: bytes(previous) }),
      ...part
    })
  )
const get = async (w: World, key = "k") => {
  const { notFound, value } = await w.call(
    rawGet,
    kvrpcpb.RawGetRequest.create({ context: w.context(), key: bytes(key) })
  )
  return notFound ? undefined : text(value)
}
/** Runs all pending microtasks. */
const settle = () => new Promise<void>((resolve) => setImmediate(resolve))

describe("compare and swap", () => {
  test("swaps only if the value is the expected one, and returns the previous value", () =>
    withWorld(async (w) => {
      expect(await cas(w, "x", "v")).toMatchObject({ succeed: false, previousNotExist: true })
      expect(await cas(w, undefined, "1")).toMatchObject({ succeed: true, previousNotExist: true, error: "" })
      expect(await cas(w, undefined, "2")).toMatchObject({
        succeed: false,
        previousNotExist: false,
        previousValue: bytes("1")
      })
      expect(await cas(w, "1", "")).toMatchObject({ succeed: true, previousValue: bytes("1") })
      expect(await cas(w, "", "3")).toMatchObject({ succeed: true, previousNotExist: false, previousValue: bytes("") })
      expect(await cas(w, "3", "", { delete: true })).toMatchObject({ succeed: true, previousValue: bytes("3") })
      expect(await get(w)).toBeUndefined()
      expect(w.storage.stats().latchedKeys).toBe(0)
    }))

  test("an expired value counts as absent; the new one can have a ttl", () =>
    withWorld(async (w) => {
      await cas(w, undefined, "1", { ttl: 5 })
      w.clock.seconds += 5
      expect(await cas(w, "1", "2")).toMatchObject({ succeed: false, previousNotExist: true })
      expect(await cas(w, undefined, "2")).toMatchObject({ succeed: true })
      expect(await get(w)).toBe("2")
    }))

  test("the ttl begins when the request arrives, also if it has to wait for its turn", () =>
    withWorld(async (w) => {
      w.router.hold()
      const first = cas(w, undefined, "1")
      const second = cas(w, "1", "2", { ttl: 5 })
      w.clock.seconds += 4
      w.router.release()
      expect([await first, await second]).toMatchObject([{ succeed: true }, { succeed: true }])
      expect(await get(w)).toBe("2")
      w.clock.seconds += 1
      expect(await get(w)).toBeUndefined()
    }))

  test("of many swaps with the same expected value exactly one succeeds, also if replies are delayed", () =>
    withWorld(async (w) => {
      w.router.hold()
      const results = Array.from({ length: 50 }, (_, i) => cas(w, undefined, `v${i}`))
      await settle()
      // The others wait for the latch: only one write was proposed.
      expect(w.router.seen.write).toBe(1)
      w.router.release()
      const done = await Promise.all(results)
      expect(done.filter(({ succeed }) => succeed).length).toBe(1)
      expect(done[0]?.succeed).toBe(true)
      expect(w.router.seen.write).toBe(1)
      expect(await get(w)).toBe("v0")
    }))

  test("writes with for_cas are ordered with swaps of their keys; others do not wait", () =>
    withWorld(async (w) => {
      w.router.hold()
      const order: Array<string> = []
      const note = (name: string) => () => {
        order.push(name)
      }
      const first = cas(w, undefined, "1").then(note("swap"))
      const batch = w
        .call(
          rawBatchPut,
          kvrpcpb.RawBatchPutRequest.create({
            context: w.context(),
            pairs: ["j", "k", "k"].map((key) => kvrpcpb.KvPair.create({ key: bytes(key), value: bytes("b") })),
            forCas: true
          })
        )
        .then(note("batch"))
      const other = w
        .call(rawDelete, kvrpcpb.RawDeleteRequest.create({ context: w.context(), key: bytes("j"), forCas: true }))
        .then(note("delete of j"))
      await settle()
      expect(w.router.seen.write).toBe(1)
      const free = w.call(
        rawPut,
        kvrpcpb.RawPutRequest.create({ context: w.context(), key: bytes("k"), value: bytes("plain") })
      )
      await settle()
      expect(w.router.seen.write).toBe(2)
      w.router.release()
      await Promise.all([first, batch, other, free])
      expect(order).toEqual(["swap", "batch", "delete of j"])
      expect([await get(w, "k"), await get(w, "j")]).toEqual(["b", undefined])
      expect(w.storage.stats().latchedKeys).toBe(0)
    }))

  /** The region's term increases by this number between the read and the write of each swap. */
  const raiseTermBetween = (w: World, terms: number): void => {
    const read = w.router.read.bind(w.router)
    w.router.read = (request, answer) =>
      read(request, (result) => {
        w.router.term += terms
        answer(result)
      })
  }

  test("a swap whose write is two terms after its read is rejected, and its latch is released", () =>
    withWorld(async (w) => {
      const { read } = w.router
      raiseTermBetween(w, 2)
      const refused = await cas(w, undefined, "1")
      expect(refused.regionError?.staleCommand).toBeDefined()
      expect(refused.succeed).toBe(false)
      w.router.read = read
      expect(await get(w)).toBeUndefined()
      expect(await cas(w, undefined, "2")).toMatchObject({ succeed: true })
    }))

  test("a swap whose write is one term after its read succeeds, because no other peer led in between", () =>
    withWorld(async (w) => {
      raiseTermBetween(w, 1)
      expect(await cas(w, undefined, "1")).toMatchObject({ succeed: true })
    }))

  test("a write of unknown outcome holds the latch until the outcome is known", () =>
    withWorld(async (w) => {
      const deadlines: Array<number> = []
      const write = w.router.write.bind(w.router)
      w.router.write = (request, answer) => {
        deadlines.push(request.header.deadlineMs)
        write(request, answer)
      }
      const swap = (deadlineMs: number) =>
        new Promise<kvrpcpb.RawCASResponse>((resolve) =>
          w.storage.run(
            rawCompareAndSwap,
            kvrpcpb.RawCASRequest.create({ context: w.context(), key: bytes("k"), previousNotExist: true }),
            deadlineMs,
            resolve
          )
        )
      w.router.hold()
      const first = swap(10)
      const second = swap(10)
      w.clock.ms = 11
      w.router.release()
      expect((await first).succeed).toBe(true)
      // The deadline of the second command passed while it waited, so it did not read.
      expect((await second).regionError?.message).toBe("Deadline is exceeded")
      expect(deadlines.every((deadline) => deadline > 1e12)).toBe(true)
      const late = await new Promise<kvrpcpb.RawPutResponse>((resolve) =>
        w.storage.run(
          rawPut,
          kvrpcpb.RawPutRequest.create({ context: w.context(), key: bytes("k"), forCas: true }),
          10,
          resolve
        )
      )
      expect(late.regionError?.message).toBe("Deadline is exceeded")
    }))

  test("too many commands waiting for one key: ServerIsBusy, and accepted ones are served", () =>
    withWorld(async (w) => {
      w.router.hold()
      const results = Array.from({ length: 6 }, () => cas(w, undefined, "v"))
      await settle()
      w.router.release()
      const done = await Promise.all(results)
      expect(done.map(({ regionError }) => regionError?.serverIsBusy !== undefined)).toEqual([
        false,
        false,
        false,
        false,
        true,
        true
      ])
    }, 3))
})

describe("KeyLatches", () => {
  test("commands of one key run in order, those of other keys at the same time, and no order causes a deadlock", () => {
    const latches = new KeyLatches(100, () => 0)
    const order: Array<number> = []
    const releases: Array<() => void> = []
    const run = (id: number, keys: ReadonlyArray<string>) =>
      latches.acquire(keys, (release) => {
        order.push(id)
        releases[id] = release
      })
    run(0, ["a"])
    run(1, ["a", "b"])
    run(2, ["b", "a"])
    run(3, ["c"])
    run(4, ["b"])
    expect(order).toEqual([0, 3])
    releases[0]?.()
    expect(order).toEqual([0, 3, 1])
    releases[1]?.()
    expect(order).toEqual([0, 3, 1, 2])
    releases[2]?.()
    expect(order).toEqual([0, 3, 1, 2, 4])
    releases[3]?.()
    releases[4]?.()
    expect(latches.size).toBe(0)
    expect(() => releases[4]?.()).toThrow("released twice")
  })

  test("a command names its keys only when another one arrives, and then holds them as usual", () => {
    const latches = new KeyLatches(100, () => 0)
    const named: Array<number> = []
    const releases = new Map<number, () => void>()
    const run = (id: number, keys: ReadonlyArray<string>) => {
      const names = () => {
        named.push(id)
        return keys
      }
      latches.acquire(names, (release) => void releases.set(id, release))
    }
    run(0, ["a"])
    releases.get(0)?.()
    run(1, ["a", "b", "a"])
    expect(named).toEqual([])
    run(2, ["b"])
    run(3, ["c"])
    expect([named, [...releases.keys()]]).toEqual([
      [1, 2, 3],
      [0, 1, 3]
    ])
    for (const id of [1, 2, 3]) releases.get(id)?.()
    expect([[...releases.keys()], latches.size]).toEqual([[0, 1, 3, 2], 0])
    run(4, ["a", "b"])
    expect(latches.size).toBe(2)
  })

  test("a command waits until it is the first in the queues of all its keys", () => {
    const latches = new KeyLatches(100, () => 0)
    const releases: Array<() => void> = []
    for (const key of ["a", "b"]) latches.acquire([key], (release) => releases.push(release))
    let ran = false
    latches.acquire(["a", "b"], (release) => {
      ran = true
      release()
    })
    releases[1]?.()
    expect(ran).toBe(false)
    releases[0]?.()
    expect(ran).toBe(true)
    expect(latches.size).toBe(0)
  })

  test("only commands that waited count as waits longer than 0", () => {
    let nowMs = 0
    const latches = new KeyLatches(100, () => nowMs)
    const releases: Array<() => void> = []
    for (let i = 0; i < 2; i++) latches.acquire(["k"], (release) => releases.push(release))
    nowMs = 30
    releases[0]?.()
    releases[1]?.()
    expect([latches.waits.total, latches.waits.sumMs]).toEqual([2, 30])
  })

  test("a long queue of short commands does not overflow the stack", () => {
    const latches = new KeyLatches(100_000, () => 0)
    let ran = 0
    let free = () => {}
    latches.acquire(["k"], (release) => {
      free = release
    })
    for (let i = 0; i < 50_000; i++) {
      latches.acquire(["k"], (release) => {
        ran++
        release()
      })
    }
    free()
    expect(ran).toBe(50_000)
    expect(latches.size).toBe(0)
  })
})
