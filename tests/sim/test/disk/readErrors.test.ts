/** The failing reads of the simulated disk follow the contract of an engine with digests. */
import { expect, test } from "bun:test"
import { EngineError, WriteBatch } from "@reefkv/engine"
import { Host, SimDisk, Trace, World } from "@reefkv/sim"
import { EMPTY } from "@reefkv/wire"
import { Effect } from "effect"

const [a, m, z] = [Uint8Array.of(1), Uint8Array.of(5), Uint8Array.of(9)]
const all = { start: EMPTY, end: EMPTY }

const newDisk = () => {
  const world = new World({ seed: 1, trace: new Trace(100), preemption: 0, budget: 100_000 })
  const disk = new SimDisk(world, "s", { syncMaxMs: 0, writeMaxMs: 0, hasDigests: true })
  disk.lostWrites.stepMs = 0
  const run = (body) =>
    Effect.runPromise(
      Effect.scoped(
        Effect.gen(function* () {
          const open = yield* disk.open(new Host(world, "s"))
          open.engine.digests.setBoundaries(() => [m])
          yield* open.engine.write(new WriteBatch().put("default", a, a).put("default", z, z), { sync: true })
          yield* body(open)
        })
      )
    )
  return { disk, run }
}
const expectUnreadable = (read) => {
  const error = Effect.runSync(Effect.flip(Effect.try({ try: read, catch: (cause) => cause })))
  expect(error).toBeInstanceOf(EngineError)
  expect([error.reason, error.isUnreadable, error.cf, error.groupId]).toEqual(["corrupt", true, undefined, undefined])
}
const listed = (errors) => errors.map(({ isUnreadable, range }) => [range.start, range.end, isUnreadable === true])

test("a counted fault fails that many reads of its file, and none of a checker", async () => {
  const { disk, run } = newDisk()
  await run(function* ({ engine, raftLog, reliable }) {
    yield* raftLog.append([{ groupId: 1, entries: [{ index: 1, term: 1, kind: 0, data: a }] }])
    disk.readErrors.add({ of: "data", after: 2, count: 1 })
    disk.readErrors.add({ of: "log", count: 1 })
    const seen = []
    expectUnreadable(() => engine.latest.scan("default", { ...all, limit: 9 }, (key) => void seen.push(key)))
    expect(seen).toEqual([a])
    expect(engine.latest.get("default", z)).toEqual(z)
    expect(reliable.raftLog.entries(1, 1, 2, 9)).toHaveLength(1)
    expectUnreadable(() => raftLog.entries(1, 1, 2, 9))
    expect(raftLog.entries(1, 1, 2, 9)).toHaveLength(1)
  })
  expect(disk.readErrors.failed).toBe(2)
})

test("an unreadable range is listed until a check has compared it, and hides a mismatch only until then", async () => {
  const { disk, run } = newDisk()
  await run(function* ({ engine: { digests } }) {
    disk.readErrors.add({ of: "check", count: 2 })
    yield* disk.loseWrite("default", z)
    expect(listed((yield* digests.verify("default", all)).found)).toEqual([
      [EMPTY, m, true],
      [m, EMPTY, true]
    ])
    yield* digests.verify("default", { start: EMPTY, end: m })
    expect(listed(digests.mismatches())).toEqual([[m, EMPTY, true]])
    yield* digests.verify("default", all)
    expect(listed(digests.mismatches())).toEqual([[m, EMPTY, false]])
  })
})

test("a bad page outlasts a restart, and the list of unreadable ranges does not", async () => {
  const { disk, run } = newDisk()
  const end = disk.readErrors.add({ of: "data", rows: { cf: "default", start: z, end: EMPTY } })
  await run(function* ({ engine: { digests } }) {
    expect(listed((yield* digests.verify("default", all)).found)).toEqual([[m, EMPTY, true]])
  })
  await run(function* ({ engine }) {
    expect(engine.digests.mismatches()).toEqual([])
    const view = yield* engine.snapshot
    expect(view.get("default", a)).toEqual(a)
    expectUnreadable(() => view.get("default", z))
    end()
    expect(view.get("default", z)).toEqual(z)
  })
})
