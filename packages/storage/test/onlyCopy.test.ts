/** Background work in a store whose data may be damaged. */
import { expect, test } from "bun:test"
import { damagedFile, damagedRow, EngineError, type ReadView } from "@reefkv/engine"
import { backuppb, EMPTY } from "@reefkv/wire"
import { Effect, Latch } from "effect"
import { readBlock } from "../src/backup/readBlock.ts"
import { PageChecks, type PageVerdict } from "../src/region/PageChecks.ts"
import { walkAt } from "./support/garbage.ts"
import { makeTxnWorld } from "./support/txns.ts"

/** Each of the keys a, b and c has two puts, and a delete at timestamp 31. */
const withVersions = async () => {
  const world = await makeTxnWorld()
  for (const [ts, value] of [
    [10, "1"],
    [20, "2"],
    [30, undefined]
  ] as const) {
    await world.prewrite(ts, { a: value, b: value, c: value })
    await world.commit(ts, ts + 1, ["a", "b", "c"])
  }
  return { world, [Symbol.asyncDispose]: () => world.close() }
}

test("GC goes on behind a damaged version, and keeps the delete that hides it", async () => {
  await using made = await withVersions()
  const { latest } = made.world.engine
  const view: ReadView = {
    get: (cf, key) => latest.get(cf, key),
    getMany: (cf, keys) => latest.getMany(cf, keys),
    scan: (cf, options, visit) =>
      latest.scan(cf, options, (key, value) => {
        if (key[0] === "b".charCodeAt(0) && value.at(-1) === "2".charCodeAt(0)) throw damagedRow(cf, key)
        return visit(key, value)
      })
  }
  expect(() => walkAt(50n).step(view, 100, 10_000)).toThrow("is corrupt")
  const reported: Array<EngineError> = []
  const { garbage, keys } = walkAt(50n).step(view, 100, 10_000, (error) => reported.push(error))
  expect([garbage, keys.map((key) => String.fromCharCode(key[0]!)), reported.length]).toEqual([6, ["a", "c"], 1])
})

test("during a long check of pages, a block is empty and leaves its whole range to the next one", async () => {
  await using made = await withVersions()
  const { world } = made
  const checked = Latch.makeUnsafe()
  Object.assign(world.engine, { checkPages: checked.await })
  const ask = (startKey: Uint8Array) =>
    world.call(readBlock, backuppb.ReadBlockRequest.create({ context: world.context(), ts: 25n, startKey }))
  const first = await ask(EMPTY)
  expect([first.count, first.nextKey.length > 0]).toEqual([0, true])
  checked.openUnsafe()
  expect(await ask(first.nextKey)).toMatchObject({ count: 3, nextKey: EMPTY })
})

test("during a long check of pages, the block at the start of a keyspace does not end its range", async () => {
  const world = await makeTxnWorld({ apiVersion: "V2" })
  await using _ = { [Symbol.asyncDispose]: () => world.close() }
  const prefix = "x\0\0\0"
  await world.prewrite(10, { [prefix]: "1", [`${prefix}a`]: "2", [`${prefix}b`]: "3" })
  await world.commit(10, 11, [prefix, `${prefix}a`, `${prefix}b`])
  const checked = Latch.makeUnsafe()
  Object.assign(world.engine, { checkPages: checked.await })
  const common = { context: world.context(), ts: 25n, endKey: Buffer.from("x\0\0\x01"), keyPrefixBytes: prefix.length }
  const ask = (startKey: Uint8Array) => world.call(readBlock, backuppb.ReadBlockRequest.create({ ...common, startKey }))
  const first = await ask(Buffer.from(prefix))
  expect([first.count, first.nextKey.length > prefix.length]).toEqual([1, true])
  checked.openUnsafe()
  expect(await ask(first.nextKey)).toMatchObject({ count: 2, nextKey: EMPTY })
})

test("each backup has one check, and only damage is remembered", async () => {
  const [io, corrupt] = [new EngineError({ reason: "io", message: "too many open files" }), damagedFile("a page")]
  const results: Array<Effect.Effect<void, EngineError>> = [
    Effect.void,
    Effect.fail(io),
    Effect.void,
    Effect.fail(corrupt)
  ]
  const checks = new PageChecks({ checkPages: Effect.suspend(() => results.shift() ?? Effect.void) }, Effect.runFork)
  const verdicts: Array<PageVerdict> = []
  for (const ts of [1n, 1n, 2n, 2n, 3n, 4n])
    verdicts.push(await new Promise<PageVerdict>((done) => checks.ask(ts, done)))
  expect(verdicts).toEqual(["intact", "intact", io, "intact", corrupt, corrupt])
})

test("a check of pages that could not read a page fails only its own backup", async () => {
  const unreadable = new EngineError({ reason: "corrupt", message: "a failed read", isUnreadable: true })
  const slow = Latch.makeUnsafe()
  const results = [Effect.fail(unreadable), Effect.void, Effect.andThen(slow.await, Effect.fail(unreadable))]
  const checks = new PageChecks({ checkPages: Effect.suspend(() => results.shift() ?? Effect.void) }, Effect.runFork)
  const ask = (ts: bigint) => new Promise<PageVerdict>((done) => checks.ask(ts, done))
  expect([await ask(1n), await ask(2n), await ask(3n)]).toEqual([unreadable, "intact", "pending"])
  // The third backup has given up, and never gets its result.
  slow.openUnsafe()
  await Effect.runPromise(Effect.yieldNow)
  expect([await ask(4n), results.length]).toEqual(["intact", 0])
})
