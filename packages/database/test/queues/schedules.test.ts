import { expect, test } from "bun:test"
// Virtual time would run on while the first `repeat` waits for this import.
import "../../src/queues/schedules/cronLibrary.ts"
import { queue, unchecked } from "../../../reefkv/src/index.ts"
import { dueOccurrences, parseCron } from "../../src/queues/schedules/cron.ts"
import { ambiguitiesOf } from "../../src/queues/schedules/cronDoubts.ts"
import { jobWorld, none, work } from "./jobWorld.ts"

const { events, pause, rows, start, world } = jobWorld()

/** The virtual time begins at midnight. */
const collect = (jobs, got = []) => {
  jobs.consume(({ occurrence, value }) => got.push(`${value} ${occurrence.at.toISOString().slice(11, 19)}`))
  return got
}

test("each occurrence is sent once, while processes start, call repeat and die", async () => {
  const got = []
  const running = []
  for (let i = 0; i < 9; i++) {
    const one = start()
    await one.jobs.repeat("tick", "a", { cron: "*/2 * * * * *" })
    collect(one.jobs, got)
    if (running.push(one) > 3) running.shift().kill()
    await pause(1_100)
  }
  expect(got).toEqual(["02", "04", "06", "08"].map((second) => `a 00:00:${second}`))
})

test("a running consumer sends the occurrences of a schedule whose process has ended", async () => {
  const got = collect(start().jobs)
  await pause(100)
  const { db, jobs } = start()
  await jobs.repeat("tick", "a", { cron: "* * * * * *" })
  await db.close()
  await pause(6_000)
  expect(got).toEqual([1, 2, 3, 4, 5, 6].map((second) => `a 00:00:0${second}`))
})

test("a schedule alone opens no watch, which would keep its process alive, and is sent on time", async () => {
  let watches = 0
  const watch = (options) => {
    watches += 1
    return world().store.watch(options)
  }
  const jobs = world().process({}, { watch }).in(work)
  await jobs.repeat("late", "a", { cron: "@daily" })
  await pause(100)
  await jobs.repeat("soon", "a", { cron: "1 * * * * *" })
  await pause(1_000)
  expect([watches, await jobs.counts()]).toEqual([0, { ...none, waiting: 1 }])
})

test.each([
  [35_000, ["00:00:10", "00:00:20", "00:00:30"]],
  [400 * 86_400_000 + 3_605_000, ["01:00:00"]]
])("after %d ms without a process, repeat loses nothing that is due, and sends no flood", async (downMs, times) => {
  const first = start()
  await first.jobs.repeat("tick", "a", { cron: "*/10 * * * * *" })
  await first.db.close()
  world().block(downMs)
  const { jobs } = start()
  await jobs.repeat("tick", "a", { cron: "*/10 * * * * *" })
  const got = collect(jobs)
  await pause(100)
  expect(got).toEqual(times.map((time) => `a ${time}`))
})

test("a schedule is replaced, listed and stopped", async () => {
  const first = start()
  await first.jobs.repeat("tick", "old", { cron: "5 * * * * *" })
  await first.db.close()
  await pause(6_000)
  const { jobs } = start()
  await jobs.repeat("tick", "new", { cron: "*/5 * * * * *" })
  await jobs.repeat("day", "b", { cron: "0 9 * * *", timeZone: "Asia/Kolkata" })
  expect(await jobs.repeating()).toEqual([
    { name: "day", value: "b", cron: "0 9 * * *", timeZone: "Asia/Kolkata", next: new Date("2027-01-01T03:30Z") },
    { name: "tick", value: "new", cron: "*/5 * * * * *", timeZone: "UTC", next: new Date("2027-01-01T00:00:10Z") }
  ])
  const got = collect(jobs)
  await pause(5_000)
  const stopped = [await jobs.stopRepeating("tick"), await jobs.stopRepeating("tick"), await jobs.stopRepeating("day")]
  await pause(10_000)
  expect([got, stopped, await rows()]).toEqual([["old 00:00:05", "new 00:00:10"], [true, false, true], []])
})

test("a schedule that changes only its time zone moves its next occurrence", async () => {
  const { jobs } = start()
  await jobs.repeat("day", "a", { cron: "0 9 * * *" })
  await jobs.repeat("day", "a", { cron: "0 9 * * *", timeZone: "Asia/Kolkata" })
  expect((await jobs.repeating()).map(({ next }) => next.toISOString())).toEqual(["2027-01-01T03:30:00.000Z"])
})

test("many schedules are due at once without a consumer, and one that cannot be read stops no other", async () => {
  const { db, jobs } = start()
  for (let i = 0; i < 70; i++) await jobs.repeat(`s${i}`, "a", { cron: "2 * * * * *" })
  await db.in(work.messages).update(["schedule:s0", 0, 0n, 0], (one) => ({ ...one, timeZone: "Mars/Olympus" }))
  await pause(2_100)
  expect(await jobs.counts()).toEqual({ ...none, waiting: 69 })
  expect(String(events.splice(0)[0].error)).toContain("Mars/Olympus")
})

test.each([
  ["30 2 * * *", "Europe/Berlin", "2027-03-27T12:00Z", ["28T01:00", "29T00:30"]],
  ["30 2 * * *", "Europe/Berlin", "2027-10-30T12:00Z", ["31T00:30", "01T01:30"]],
  ["30 2,14 * * *", "Europe/Berlin", "2027-10-30T23:00Z", ["31T00:30", "31T13:30"]],
  ["*/30 * * * *", "Europe/Berlin", "2027-03-28T00:15Z", ["28T00:30", "28T01:00", "28T01:30"]],
  ["0/30 * * * *", "Europe/Berlin", "2027-10-31T00:15Z", ["31T00:30", "31T01:00", "31T01:30", "31T02:00"]],
  ["@daily", "America/Santiago", "2027-09-04T12:00Z", ["05T04:00", "06T03:00"]],
  ["45 1 * * *", "Australia/Lord_Howe", "2027-04-03T12:00Z", ["03T14:45", "04T15:15"]]
])("summer time: %s in %s from %s", async (cron, timeZone, from, times) => {
  const nextAfter = await parseCron("test", { cron, timeZone })
  const all = [nextAfter(Date.parse(from))]
  while (all.length < times.length) all.push(nextAfter(all.at(-1)))
  expect(all.map((ms) => new Date(ms).toISOString().slice(8, 16))).toEqual(times)
  // A process that starts at any moment of the change comes to the same times.
  const weekBefore = nextAfter(all[0] - 7 * 86_400_000)
  for (let ms = all[0]; ms < Math.min(all.at(-1), all[0] + 7_200_000); ms += 1_199_999) {
    const expected = { due: [all.findLast((one) => one <= ms)], nextMs: all.find((one) => one > ms) }
    expect(dueOccurrences(nextAfter, weekBefore, ms)).toEqual(expected)
  }
})

test.each([
  [{ cron: "61 * * * *" }, 'the cron expression "61 * * * *" is invalid: Invalid value for minute: 61'],
  [{ cron: "* * *" }, "it needs five fields"],
  [{ cron: "0 0 0 1 1 * 2030" }, "it needs five fields"],
  [{ cron: "0 0 30 2 *" }, '"0 0 30 2 *" never occurs'],
  [{ cron: "2030-01-01T00:00:00" }, "cron must be an expression"],
  [{}, "cron must be an expression"],
  [
    { cron: "@daily", timeZone: "Europe/Berlim" },
    'timeZone must be an IANA name like "Europe/Berlin", got "Europe/Berlim"'
  ],
  [{ cron: "@daily", timeZone: "" }, "timeZone must be an IANA name"],
  [{ cron: "0 12 * * ? 2030" }, "Six fields begin with the second, and have no year"],
  [{ cron: "@daily", overlap: false }, 'overlap must be "allow" or "skip", got false'],
  [{ cron: "@daily", tz: "UTC" }, "unknown option tz"]
])("%j is refused, and the schedule stays as it was", async (options, message) => {
  const { jobs } = start()
  await jobs.repeat("tick", "a", { cron: "@hourly" })
  const before = await jobs.repeating()
  const error = await jobs.repeat("tick", "b", options).catch((reason) => reason)
  expect([error.reason, error.message]).toEqual(["invalid-argument", expect.stringContaining(message)])
  expect(await jobs.repeating()).toEqual(before)
})

test("a message and an occurrence of a program with a migration that has a way back reach the older program", async () => {
  const { db, jobs } = start()
  const migrations = [{ up: (to: string) => ({ to }), down: ({ to }) => to }]
  const newer = db.in(queue("work", { value: unchecked<{ to: string }>(), migrations }))
  await newer.send({ to: "ada" })
  await newer.repeat("tick", { to: "bob" }, { cron: "1 * * * * *" })
  const got = []
  jobs.consume(({ value }) => got.push(value))
  await pause(1_100)
  expect([got, (await newer.repeating())[0].value]).toEqual([["ada", "bob"], { to: "bob" }])
})

test("overlap skip sends nothing while the last job waits, runs or waits for a retry", async () => {
  const { jobs } = start()
  for (const one of [jobs, start().jobs]) await one.repeat("tick", "a", { cron: "* * * * * *", overlap: "skip" })
  await pause(3_200)
  const got = []
  const handle = async ({ attempt, occurrence }) => {
    got.push(`${occurrence.at.getUTCSeconds()} ${attempt}`)
    // A deploy stores the schedule again, even with another expression.
    await jobs.repeat("tick", "a", { cron: `0-${50 + got.length} * * * * *`, overlap: "skip" })
    await pause(1_200)
    if (got.length < 3) throw new Error("no")
  }
  jobs.consume(handle, { attempts: 2, concurrency: 5, retry: "2s" })
  await pause(7_000)
  expect(got).toEqual(["1 1", "1 2", "8 1", "10 1"])
})

test("overlap skip knows the job that ran before it was turned on, and sends one of several missed occurrences", async () => {
  const { jobs } = start()
  await jobs.repeat("tick", "a", { cron: "* * * * * *" })
  const got = []
  jobs.consume(({ occurrence }) => pause(got.push(occurrence.at.getUTCSeconds()) === 1 ? 3_500 : 0), { concurrency: 5 })
  await pause(1_100)
  await jobs.repeat("tick", "a", { cron: "* * * * * *", overlap: "skip" })
  await pause(3_600)
  world().block(5_000)
  await pause(100)
  expect(got).toEqual([1, 9])
})

test.each([
  ["0 12 * * ? *", "UTC", "second 0, minute 12, hour *, day *, month ? and weekday *"],
  ["0 12 ? * 2 *", "UTC", "If the last field is a year"],
  ["0 9 * * 1-5 *", "UTC", "names such as JAN for months"],
  ["? 3 * * *", "UTC", 'Write "*" or a number'],
  ["0 0 12 ? * 2", "UTC", "1 is read as Monday"]
])("%s in %s is refused, and the stored schedule stays", async (cron, timeZone, text) => {
  const { jobs } = start()
  await jobs.repeat("tick", "a", { cron: "@daily" })
  const refusal = { reason: "invalid-argument", message: expect.stringContaining(text) }
  await expect(jobs.repeat("tick", "a", { cron, timeZone })).rejects.toMatchObject(refusal)
  expect([events, await jobs.repeating()]).toMatchObject([[], [{ cron: "@daily" }]])
})

test("an abbreviation that is no IANA zone is refused, even if the runtime knows it", () => {
  const refused = ["BST", "ist", "EST", "GMT"].map((timeZone) => ambiguitiesOf({ cron: "@daily", timeZone }).length)
  expect(refused).toEqual([1, 1, 0, 0])
})

test("an ambiguous schedule that an earlier release has stored goes on, and can be replaced", async () => {
  const { db, jobs } = start()
  await jobs.repeat("tick", "a", { cron: "0 9 * * * *" })
  await db.in(work.messages).patch(["schedule:tick", 0, 0n, 0], { cron: "0 9 * * ? *" })
  const got = []
  jobs.consume(({ occurrence }) => got.push(occurrence.at.toISOString().slice(11, 16)))
  await pause(600_000)
  world().block(3_480_000)
  await pause(120_000)
  await jobs.repeat("tick", "a", { cron: "0 9 * * *" })
  expect([got, (await jobs.repeating())[0].next.getUTCHours()]).toEqual([["00:09", "01:09"], 9])
})

test.each([
  ["0 9 1-7 * 1", "UTC", "The next runs are at 2027-01-01T09:00:00Z, 2027-01-02T09:00:00Z, 2027-01-03T09:00:00Z"],
  ["0 9 1-7 * 1", "UTC", 'Write "+1" if both must match'],
  ["*/45 * * * *", "UTC", "not always 45 minutes apart"],
  ["0/7 * * * * *", "UTC", "not always 7 seconds apart"],
  ["0 */5 * * *", "UTC", "not always 5 hours apart"],
  ["0 0 */14 * *", "UTC", "not always 14 days apart"],
  ["0 0 1 */5 *", "UTC", "not always 5 months apart"],
  ["0 0 * * */2", "UTC", "starts again in each week"],
  ["* 9 * * *", "UTC", 'each minute of the hour "9"'],
  ["* */5 * * * *", "UTC", 'each second of the minute "*/5"'],
  ["0 0 31 * *", "UTC", "skips the months that have no day 31"],
  // Node also takes BST, IST and others, which Bun refuses.
  ["@daily", "est", "UTC-05:00 all year"],
  ["@daily", "CET", "UTC+01:00 in January and UTC+02:00 in July"],
  ["@daily", "Etc/GMT+5", "UTC-05:00 all year"]
])("%s in %s is stored, with a warning that says how it was read", async (cron, timeZone, text) => {
  const { jobs } = start()
  await jobs.repeat("tick", "a", { cron, timeZone })
  const message = expect.stringContaining(text)
  expect(events).toEqual([{ type: "schedule-ambiguous", queue: "work", name: "tick", message }])
  expect(await jobs.repeating()).toMatchObject([{ cron, timeZone }])
})

test("ordinary schedules, and those that the warnings advise, get no warning", async () => {
  const { jobs } = start()
  const ordinary = ["* * * * *", "*/15 9-17 * * 1-5", "* 9-17 * * *", "0 0 12 * * ?", "0 0 12 ? * MON#2", "0 0 1 */3 *"]
  const advised = ["0,45 * * * *", "0 9 1-7 * +1", "0-59 9 * * *", "0 0 L * *", "0 0 31 1-12 *", "0 0 1-31/2 * *"]
  for (const cron of [...ordinary, ...advised, "0 9 * * JAN-MAY *", "0 0 12 * * 2"])
    await jobs.repeat("tick", "a", { cron })
  for (const timeZone of ["UTC", "GMT", "Etc/UTC", "Etc/GMT+0", "Japan", "Europe/London", "+05:00"]) {
    await jobs.repeat("tick", "a", { cron: "@daily", timeZone })
  }
  expect(events).toEqual([])
})
