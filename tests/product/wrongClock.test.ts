/** Once the clock is right, dates are right: docs/guide/expiry.md. The time of timestamps has its tests in the scheduler. */
import { expect, test } from "bun:test"
import { makeMemoryArchive, readTimeline } from "@reefkv/backup"
import { Effect } from "effect"
import * as fc from "fast-check"
import { dateOf, timesOf, withReading } from "../../packages/backup/src/log/calendar.ts"
import { planRestore } from "../../packages/backup/src/log/Timeline.ts"
import { keptBases } from "../../packages/backup/src/writer/retention.ts"
import { queue, UnrecoverableError, unchecked } from "../../packages/reefkv/src/index.ts"
import { startMs, virtualStore } from "./virtualStore.ts"
import { dayMs, keysAt, moment, openStore, startWriter } from "./writerWorld.ts"

const hour = 3_600_000
const year = 365 * dayMs
const quiet = { onClockWarning: () => {} }
const jobs = queue("jobs", { value: unchecked() })

const start = async () => {
  const world = await virtualStore(quiet)
  const db = world.process()
  const trueMs = () => startMs + world.clock.nowMs()
  const step = async (ms: number) => {
    world.setWallClock(ms)
    await db.snapshot().timestamp()
    await world.clock.pause(6_000)
  }
  const glitch = (ms: number) => step(ms).then(() => step(-ms))
  return { ...world, db, trueMs, step, glitch }
}

test.each([year, 2 * hour, -startMs])(
  "after a clock that was wrong by %d ms, `at`, `postpone` and `failedAt` are right",
  async (ms) => {
    await using world = await start()
    const { clock, db, trueMs } = world
    await world.glitch(ms)
    const atMs = trueMs() + 10_000
    const seconds: Array<number> = []
    await db.in(jobs).send(1, { at: new Date(atMs) })
    db.in(jobs).consume(async (job) => {
      if (seconds.push(Math.round(Math.abs(trueMs() - atMs) / 1_000)) > 1) throw new UnrecoverableError("no")
      await job.postpone(new Date(atMs + 10_000))
    })
    await clock.pause(130_000)
    expect(seconds).toEqual([0, 10])
    const [letter] = await Array.fromAsync(db.in(jobs).dead())
    expect(Number(letter.failedAt) - atMs).toBeWithin(10_000, 10_500)
    expect((await db.in(jobs.messages).list().keys()).map(([kind]) => kind)).toEqual(["dead"])
  }
)

test("a date stays right when the clock offset shrinks, and a delay keeps its length", async () => {
  await using world = await start()
  const { clock, db, trueMs } = world
  const ran = {}
  await world.step(-hour)
  const sentMs = trueMs()
  db.in(jobs).consume(({ value }) => {
    ran[value] = Math.round((trueMs() - sentMs) / 1_000)
  })
  await db.in(jobs).send("at", { at: new Date(sentMs + 20_000) })
  await db.in(jobs).send("grouped", { at: new Date(sentMs + 20_000), group: "a" })
  await db.in(jobs).send("delay", { delay: "30s" })
  await db.in(jobs).cancel(await db.in(jobs).send("cancelled", { at: new Date(sentMs + 20_000) }))
  await world.step(hour)
  await clock.pause(30_000)
  expect(ran).toEqual({ at: 20, grouped: 20, delay: 30 })
})

test("a message with `at` runs on time after the clock was corrected in two steps", async () => {
  await using world = await start()
  const { clock, db, trueMs } = world
  const seconds: Array<number> = []
  await world.step(-2 * hour)
  const sentMs = trueMs()
  db.in(jobs).consume(() => void seconds.push(Math.round((trueMs() - sentMs) / 1_000)))
  await db.in(jobs).send(1, { at: new Date(sentMs + 30_000) })
  await world.step(hour)
  await world.step(hour)
  await clock.pause(30_000)
  expect(seconds).toEqual([30])
})

test.each([year, hour, -startMs])(
  "a schedule goes on after a clock that was wrong by %d ms, and repeats no occurrence",
  async (ms) => {
    await using world = await start()
    const hours: Array<number> = []
    const passHour = () => {
      world.block(hour)
      return world.clock.pause(6_000)
    }
    await world.db.in(jobs).repeat("hourly", 1, { cron: "0 * * * *" })
    world.db.in(jobs).consume(({ occurrence }) => void hours.push((Number(occurrence.at) - startMs) / hour))
    await passHour()
    await world.glitch(ms)
    await passHour()
    await passHour()
    expect(hours).toEqual(ms === year ? [1, 8_761, 2, 3] : [1, 2, 3])
    expect((await world.db.in(jobs).repeating()).map(({ next }) => next - startMs)).toEqual([4 * hour])
  }
)

test.each([year, hour, -year])(
  "a backup restores each date around a clock that was wrong by %d ms, unless it is ambiguous",
  async (ms) => {
    await using world = await virtualStore(quiet)
    await world.store.close()
    const story = Effect.gen(function* () {
      const [store, archive] = [yield* openStore(quiet), makeMemoryArchive()]
      let writer = yield* startWriter(store, archive, 2 * hour)
      const write = Effect.fnUntraced(function* (key: string, stepMs = 0) {
        if (stepMs !== 0) world.setWallClock(stepMs)
        yield* store.write({ key })
        yield* Effect.sleep(3_000)
        const atMs = yield* moment
        yield* store.write({ key: `after ${key}` })
        yield* writer.flush
        yield* Effect.sleep(3_000)
        return atMs
      })
      const dates = {
        before: yield* write("before"),
        wrong: yield* write("wrong", ms),
        right: yield* write("right", -ms)
      }
      yield* writer.close
      world.block(1.5 * hour)
      writer = yield* startWriter(store, archive, 2 * hour)
      const { wrong, ...right } = { ...dates, restarted: yield* write("restarted") }
      for (const [key, atMs] of Object.entries(right)) expect(yield* keysAt(archive, atMs)).toEqual({ key })
      expect(writer.status().restorable.at(-1).until - right.restarted).toBeWithin(0, 3_000)
      expect((yield* readTimeline(archive)).bases).toHaveLength(ms === year ? 2 : 1)
      if (ms !== hour) return
      const { message } = yield* Effect.flip(keysAt(archive, wrong))
      expect(message).toContain("is ambiguous")
      const states = yield* Effect.forEach(message.match(/\d{18}/g), (ts) => keysAt(archive, BigInt(ts)))
      expect(states).toEqual([{ key: "wrong" }, { key: "after right" }])
    })
    await world.run(Effect.scoped(story))
  }
)

test("property: over steps and stops, each date that a writer saw leads to its time, and back", async () => {
  const step = fc.tuple(fc.constantFrom(0, 0, 0, -startMs, -hour, hour, year), fc.constantFrom(0, 0, 10_000, dayMs))
  const holds = fc.property(fc.array(step, { maxLength: 30, size: "max" }), (steps) => {
    let [spans, trueMs, nowMs] = [[], startMs, startMs]
    const seen = steps.map(([wrongMs, stopMs]) => {
      for (const measuredMs of [stopMs > 0 ? 0 : 1_000, 10_000]) {
        trueMs += measuredMs || stopMs
        nowMs = Math.max(nowMs + (measuredMs || stopMs), trueMs + wrongMs)
        spans = withReading(spans, { nowMs, leadMs: nowMs - trueMs - wrongMs, measuredMs })
      }
      return { ms: nowMs - 5_000, dateMs: trueMs + wrongMs - 5_000 }
    })
    for (const { dateMs, ms } of seen) {
      expect(timesOf({ spans }, dateMs)).toContain(ms)
      expect(dateOf({ spans }, BigInt(ms) << 18n)).toBe(dateMs)
    }
  })
  await fc.assert(holds)
})

test("retention needs running time or later bases besides the database's time", () => {
  const keptOf = (days: Array<number>, ranMs: number) => {
    const bases = days.map((day) => ({ timestamp: BigInt(day * dayMs) << 18n, day }))
    return keptBases(bases, { nowMs: days.at(-1) * dayMs, ranMs }, 2 * dayMs).map(({ day }) => day)
  }
  expect(keptOf([0, 1, 2, 365], hour)).toEqual([0, 1, 2, 365])
  expect(keptOf([0, 1, 2, 365], 2 * dayMs)).toEqual([2, 365])
  expect(keptOf([0, 1, 2, 3, 4, 5], hour)).toEqual([2, 3, 4, 5])
})

test.each([
  [3, [7]],
  [6, [1, 2, 7]]
])("a step back of %d hours repeats no occurrence of the last three hours", async (back, expected) => {
  await using world = await start()
  const hours: Array<number> = []
  const repeat = () => world.db.in(jobs).repeat("hourly", 1, { cron: "0 * * * *" })
  const passHours = async (count: number) => {
    for (let passed = 0; passed < count; passed++) {
      world.block(hour - 6_000)
      await world.clock.pause(6_000)
    }
  }
  await repeat()
  world.db.in(jobs).consume(({ occurrence }) => void hours.push((Number(occurrence.at) - startMs) / hour))
  await world.clock.pause(6_000)
  await passHours(6)
  await world.step(-back * hour)
  await repeat()
  await passHours(back + 1)
  expect(hours).toEqual([1, 2, 3, 4, 5, 6, ...expected])
})

test("a restore refuses a date whose lead the archive has forgotten", () => {
  const leadAt = (hours: number) => year + hours * 5_000
  const timeAt = (hours: number) => startMs + year + hours * hour
  const tsAt = (hours: number) => BigInt(timeAt(hours)) << 18n
  let spans = []
  for (let hours = 0; hours <= 100; hours += 0.25) {
    spans = withReading(spans, { nowMs: timeAt(hours), leadMs: leadAt(Math.floor(hours)), measuredMs: hour / 4 })
  }
  const timeline = { bases: [{ timestamp: tsAt(0) }], last: { spans, to: tsAt(100) } }
  const errorMsAt = (hours: number) =>
    Number(Effect.runSync(planRestore(timeline, timeAt(hours + 0.5) - leadAt(hours))).target >> 18n) -
    timeAt(hours + 0.5)
  expect(errorMsAt(90)).toBe(0)
  expect(() => errorMsAt(10)).toThrow("was set too often")
})

test.each([hour, -hour])(
  "a date that was postponed to while the clock was behind survives a step of %d ms",
  async (ms) => {
    await using world = await start()
    const { clock, db, trueMs } = world
    await world.glitch(year)
    await world.step(-hour)
    const sentMs = trueMs()
    // A correction brings the true date closer. After a further step back, the remaining time by the old clock counts.
    const atMs = sentMs + 30_000 + Math.min(0, ms)
    const seconds: Array<number> = []
    await db.in(jobs).send(1)
    db.in(jobs).consume(async (job) => {
      if (seconds.push(Math.round((trueMs() - sentMs) / 1_000)) === 1) await job.postpone(new Date(atMs))
    })
    await clock.pause(1_000)
    await world.step(ms)
    await clock.pause(30_000)
    expect(seconds).toEqual([0, 30])
  }
)

test("a new schedule of a database that is ahead begins by the clock", async () => {
  await using world = await start()
  await world.glitch(year)
  await world.db.in(jobs).repeat("hourly", 1, { cron: "0 * * * *" })
  expect((await world.db.in(jobs).repeating()).map(({ next }) => next - startMs)).toEqual([hour])
})

test("the running time before a base does not count for its retention", () => {
  const bases = [100, 101].map((day) => ({ timestamp: BigInt(day * dayMs) << 18n, ranMs: day * dayMs }))
  expect(keptBases(bases, { nowMs: year, ranMs: 101 * dayMs }, 2 * dayMs)).toEqual(bases)
})

test("the backup of an idle database records a step back", async () => {
  await using world = await virtualStore(quiet)
  await world.store.close()
  const story = Effect.gen(function* () {
    const archive = makeMemoryArchive()
    yield* startWriter(yield* openStore(quiet), archive, 2 * hour)
    yield* Effect.sleep(60_000)
    world.setWallClock(-hour)
    yield* Effect.sleep(20_000)
    expect((yield* readTimeline(archive)).last.spans.at(-1).leadMs).toBeCloseTo(hour, -1)
  })
  await world.run(Effect.scoped(story))
})
