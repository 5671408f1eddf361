import { expect, test } from "bun:test"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { EngineError } from "../src/EngineError.ts"
import { checkPositionKey, resumedCheck, savedFindingsMax } from "../src/resumedCheck.ts"
import { verifyRows } from "../src/verifyRows.ts"

const families = ["default", "lock", "write"] as const
const text = (value: string) => new TextEncoder().encode(value)

/** Each family has the keys 0 to `keys - 1`. A step checks one key and takes 20 ms, so a pause of 620 ms follows it. */
const diskOf = (keys: number, stepMs = 20) => {
  const disk = {
    record: undefined as Uint8Array | undefined | Error,
    damaged: new Set<string>(),
    failing: new Set<string>(),
    mismatches: [] as Array<EngineError>,
    isFull: false,
    writes: 0,
    all: families.flatMap((cf) => Array.from({ length: keys }, (_, key) => `${cf} ${key}`)),
    /** Returns what a run of this length has checked and found. A killed run cannot write any more. */
    run: async (ms: number, end: "close" | "kill" = "close") => {
      const checked: Array<string> = []
      const found: Array<string> = []
      let isKilled = false
      const verify = (cf, range) =>
        Effect.suspend(() => {
          const key = range.start[0] ?? 0
          const name = `${cf} ${key}`
          if (key >= keys) return Effect.succeed({ next: undefined, found: [] })
          if (disk.failing.has(name)) return Effect.fail(new EngineError({ reason: "io", message: name }))
          checked.push(name)
          const next = Uint8Array.of(key + 1)
          const isLast = key + 1 === keys || (range.end.length > 0 && Buffer.compare(next, range.end) >= 0)
          const error = new EngineError({
            reason: "corrupt",
            message: name,
            cf,
            range: { start: Uint8Array.of(key), end: next }
          })
          return Effect.succeed({ next: isLast ? undefined : next, found: disk.damaged.has(name) ? [error] : [] })
        }).pipe(Effect.delay(stepMs))
      const get = () => {
        if (disk.record instanceof Error) throw disk.record
        return disk.record
      }
      const write = (batch) =>
        Effect.suspend(() => {
          if (disk.isFull || isKilled) return Effect.fail(new EngineError({ reason: "disk-full", message: "full" }))
          disk.record = batch.takeOps()[0].value
          disk.writes++
          return Effect.void
        })
      const engine = { latest: { get }, write, digests: { verify, mismatches: () => disk.mismatches } }
      const onFound = ({ message }) => found.push(message)
      const program = Effect.gen(function* () {
        const check = yield* resumedCheck(engine, families)
        const fiber = yield* Effect.forkChild(
          check((_, options) => Effect.ignore(verifyRows(engine, { ...options, inBackground: true, onFound })))
        )
        yield* TestClock.adjust(ms)
        isKilled = end === "kill"
        yield* Fiber.interrupt(fiber)
      })
      await Effect.runPromise(Effect.provide(program, TestClock.layer()))
      return { checked, found }
    }
  }
  return disk
}
const longMs = 1_000_000

test.each(["close", "kill"] as const)("all keys are checked even if a %s ends each run after one step", async (end) => {
  const disk = diskOf(4)
  const checked = []
  while (checked.length < disk.all.length) checked.push(...(await disk.run(100, end)).checked)
  expect(checked.slice(0, disk.all.length)).toEqual(disk.all)
})

test("a run resumes after the last step before the close, wraps around once, and writes nothing afterwards", async () => {
  const disk = diskOf(10)
  const first = await disk.run(8_000)
  expect(first.checked.at(-1)).toStartWith("lock")
  const record = disk.record
  expect((await disk.run(longMs)).checked).toEqual([...disk.all.slice(first.checked.length), ...first.checked])
  const writesAfter = async (ms: number) => {
    Object.assign(disk, { record, writes: 0 })
    expect((await disk.run(ms)).checked.length).toBe(30)
    return disk.writes
  }
  expect(await writesAfter(longMs)).toBe(await writesAfter(30 * 640))
  // The time between saves doubles.
  expect(disk.writes).toBe(5)
})

test("a check without a pause writes nothing, nor does a run that ends before its first step", async () => {
  for (const [disk, ms] of [
    [diskOf(1, 100), longMs],
    [diskOf(5, 1), longMs],
    [diskOf(5), 10]
  ] as const) {
    await disk.run(ms)
    expect(disk.writes).toBe(0)
  }
})

test.each(["close", "kill"] as const)(
  "after a %s, each run rechecks earlier findings and then resumes",
  async (end) => {
    const disk = diskOf(4)
    disk.damaged = new Set(["default 1", "write 2"])
    const runs = []
    for (let i = 0; i < 14; i++) runs.push((await disk.run(200, end)).found)
    expect(runs.slice(1).map(([first]) => first)).toEqual(Array(13).fill("default 1"))
    expect(runs.at(-1)).toContain("write 2")

    // A finding is kept if the run ends before checking it again, and dropped if the rows turn out intact.
    await disk.run(10, end)
    disk.damaged.delete("default 1")
    expect((await disk.run(200, end)).checked.slice(0, 2)).toEqual(["default 1", "write 2"])
    expect((await disk.run(200, end)).checked[0]).toBe("write 2")
  }
)

test("the position stays before a finding that the record has no room for", async () => {
  const disk = diskOf(savedFindingsMax + 5)
  disk.damaged = new Set(disk.all.slice(0, savedFindingsMax + 1))
  await disk.run((savedFindingsMax + 4) * 640)
  expect((await disk.run((savedFindingsMax + 1) * 20)).found).toEqual([...disk.damaged])
})

test("the position stays before keys whose check has failed", async () => {
  const disk = diskOf(4)
  disk.failing.add("default 2")
  expect((await disk.run(3_000)).checked).toContain("lock 2")
  disk.failing.clear()
  expect((await disk.run(100)).checked).toEqual(["default 2"])
})

test.each([
  ...["", "{", "null", "[]", "[7]", '[["raw",""]]', '[["lock","0"]]', '[["lock","zz"]]', '[["lock",2]]'].map(text),
  new EngineError({ reason: "io", message: "EIO" }),
  new EngineError({ reason: "corrupt", message: "a page", cf: "raft" })
])("with the invalid or unreadable record %# the check starts at the first key", async (record) => {
  const disk = Object.assign(diskOf(2), { record })
  expect((await disk.run(longMs)).checked).toEqual(disk.all)
})

test("a position after the last key wraps around", async () => {
  const disk = Object.assign(diskOf(2), { record: text('[["write","ff"]]') })
  expect((await disk.run(longMs)).checked).toEqual(disk.all)
})

test("a corrupt record is deleted before the first step", async () => {
  const record = new EngineError({ reason: "corrupt", message: "a value", cf: "raft", key: checkPositionKey })
  const disk = Object.assign(diskOf(2), { record })
  await disk.run(1)
  expect(disk.record).toBeUndefined()
})

test.each([
  ["a full disk", { isFull: true }],
  ["damaged records", { mismatches: [new EngineError({ reason: "corrupt", message: "lost", cf: "raft" })] }]
])("with %s all keys are checked, and no position is saved", async (_, state) => {
  const disk = Object.assign(diskOf(3), state)
  expect((await disk.run(longMs)).checked).toEqual(disk.all)
  expect(disk.record).toBeUndefined()
})
