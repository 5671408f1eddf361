/** What watches promise, tested for every implementation of Kv. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { toText } from "../src/contract/Bytes.ts"
import { KvError } from "../src/contract/KvError.ts"
import type { Change, WatchOptions } from "../src/contract/options.ts"
import type { Kv } from "../src/facade/Kv.ts"
import type { Opened } from "./kvSuite.ts"

const shown = ({ key, type, value }: Change): string =>
  type === "put" ? `${toText(key)}=${toText(value ?? new Uint8Array())}` : `-${toText(key)}`

export const watchSuite = (name: string, open: () => Promise<Opened>): void => {
  describe(`${name}, watches`, () => {
    let kv: Kv
    let opened: Opened
    beforeEach(async () => {
      opened = await open()
      kv = opened.kv
    })
    afterEach(async () => {
      await kv.close()
      await opened.cleanUp()
    })
    const write = (entries: Readonly<Record<string, string | undefined>>) =>
      kv.transaction((tx) => {
        for (const [key, value] of Object.entries(entries)) value === undefined ? tx.delete(key) : tx.put(key, value)
      })
    /** The next `count` changes. */
    const take = async (count: number, changes: AsyncIterable<Change>): Promise<Array<Change>> => {
      const taken: Array<Change> = []
      for await (const change of changes) if (taken.push(change) === count) break
      return taken
    }
    const failure = async (options: WatchOptions): Promise<KvError> => {
      const watch = kv.watch(options)
      const error = await take(1, watch).then(
        () => undefined,
        (reason: unknown) => reason
      )
      if (error instanceof KvError) return error
      throw new Error(`expected a KvError, found ${error}`)
    }

    test("changes after the call, in the order of their commits, those of a transaction together", async () => {
      await write({ a: "before" })
      const watch = kv.watch({ prefix: "a" })
      await write({ a1: "1", a2: "2", b: "elsewhere" })
      await write({ a1: undefined, a3: "x".repeat(10_000) })
      await write({ a4: "" })
      const changes = await take(5, watch)
      expect(changes.map(shown)).toEqual(["a1=1", "a2=2", "-a1", `a3=${"x".repeat(10_000)}`, "a4="])
      const ready = await watch.ready
      for (const { revision } of changes) expect(revision).toBeGreaterThan(ready)
      expect(changes.map(({ value }) => value === undefined)).toEqual([false, false, true, false, false])
    })

    test("a watch that begins again at a revision loses nothing, and repeats at most one transaction", async () => {
      const first = kv.watch()
      for (const round of ["1", "2", "3"]) await write({ a: round, b: round, c: round })
      const all = await take(9, first)
      const texts = all.map(shown)
      for (const [i, { revision }] of all.slice(0, -1).entries()) {
        const changesOfThisTransaction = (i + 1) % 3
        const from = i + 1 - changesOfThisTransaction
        const rest = await take(9 - from, kv.watch({ since: revision }))
        expect(rest.map(shown)).toEqual(texts.slice(from))
      }
      const last = all.at(-1)?.revision ?? 0n
      const next = take(1, kv.watch({ since: last }))
      await write({ d: "4" })
      expect((await next).map(shown)).toEqual(["d=4"])
    })

    test("a signal ends a loop that waits for the next change, without an error", async () => {
      const stop = new AbortController()
      const seen: Array<string> = []
      const loop = (async () => {
        for await (const change of kv.watch({ signal: stop.signal })) {
          seen.push(shown(change))
          // The loop waits again when this task runs.
          if (seen.length === 2) setImmediate(() => stop.abort())
        }
      })()
      await write({ a: "1", b: "2" })
      await loop
      expect(seen).toEqual(["a=1", "b=2"])
      expect(await take(1, kv.watch({ signal: stop.signal, since: 1n }))).toEqual([])
      expect(() => kv.watch({ signal: stop as unknown as AbortSignal })).toThrow("signal must be an AbortSignal")
    })

    test("a snapshot and the changes after its timestamp are all there is", async () => {
      await write({ "k/1": "a", "k/2": "b" })
      const snapshot = kv.snapshot()
      const state = new Map<string, string>()
      for await (const [key, value] of snapshot.scan({ prefix: "k/" }).strings()) state.set(key, value)
      await write({ "k/1": "c", "k/3": "d" })
      await write({ "k/2": undefined })
      for (const { key, type, value } of await take(3, kv.watch({ prefix: "k/", since: await snapshot.timestamp() }))) {
        if (type === "put") state.set(toText(key), toText(value ?? new Uint8Array()))
        else state.delete(toText(key))
      }
      expect(Object.fromEntries(state)).toEqual({ "k/1": "c", "k/3": "d" })
    })

    test("many writers at once: each watch gets every commit once, in one order", async () => {
      const [whole, part] = [kv.watch(), kv.watch({ start: "k3", end: "k7" })]
      const writers = Array.from({ length: 8 }, async (_, writer) => {
        for (let i = 0; i < 10; i++) await write({ [`k${writer}`]: `${i}`, shared: `${writer}.${i}` })
      })
      const [all, some] = await Promise.all([take(160, whole), take(40, part), ...writers])
      const texts = all.map(shown)
      expect(new Set(texts).size).toBe(160)
      // Each transaction has two changes, and both have the same writer and round.
      for (let i = 0; i < 160; i += 2) {
        const [own, shared] = [texts[i] ?? "", texts[i + 1] ?? ""]
        expect(shared).toBe(`shared=${own[1]}.${own.slice(3)}`)
      }
      expect(some.map(shown)).toEqual(texts.filter((text) => text >= "k3" && text < "k7"))
      expect(toText((await kv.snapshot().get("shared")) ?? new Uint8Array())).toBe(texts.at(-1)?.slice(7) ?? "")
    })

    test("return() ends an iteration that waits", async () => {
      const waiting = kv.watch()[Symbol.asyncIterator]()
      const next = waiting.next()
      await waiting.return?.()
      expect((await next).done).toBe(true)
    })

    test("a watch of a client that is closed fails with closed", async () => {
      const changes = kv.watch()[Symbol.asyncIterator]()
      await write({ a: "1" })
      expect((await changes.next()).value).toMatchObject({ type: "put" })
      const next = changes.next().catch((error: unknown) => error)
      await kv.close()
      expect(await next).toMatchObject({ reason: "closed" })
    })

    test("a revision whose changes were deleted fails with too-old", async () => {
      const old = await kv.watch().ready
      await write({ a: "1" })
      await write({ a: "2" })
      // Timestamps of the same millisecond are above the safe point.
      let safe = 0n
      while (safe <= old) safe = await kv.collectGarbage({ historyMs: 0 })
      const error = await failure({ since: old })
      expect([error.reason, error.code]).toEqual(["too-old", "history-collected"])
      expect(error.message).toContain(`after revision ${old}`)
      const next = take(1, kv.watch({ prefix: "b", since: safe }))
      await write({ b: "3" })
      expect((await next).map(shown)).toEqual(["b=3"])
    })

    test.each([
      ["an empty range", { start: "b", end: "a" }, "the range is empty"],
      ["prefix and start", { prefix: "a", start: "b" }, "prefix cannot be combined with start or end"],
      ["a number as revision", { since: 5 as unknown as bigint }, "a bigint"],
      ["a revision of the future", { since: 2n ** 63n }, "in the future"]
    ])("%s is refused", async (_, options, message) => {
      const error = await failure(options)
      expect(error.reason).toBe("invalid-argument")
      expect(error.message).toContain(message)
    })
  })
}
