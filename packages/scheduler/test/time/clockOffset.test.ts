/** The time in timestamps follows the rule for wrong clocks in docs/guide/expiry.md. */
import { expect, test } from "bun:test"
import { makeMemoryEngine } from "@reefkv/engine-memory"
import { composeTimestamp } from "@reefkv/wire"
import { Clock, Duration, Effect } from "effect"
import * as fc from "fast-check"
import { makeCommandLog } from "../../src/records/persist.ts"
import { MachineTime } from "../../src/time/MachineTime.ts"
import { settleMs } from "../../src/time/Steps.ts"
import { makeTso, type Tso } from "../../src/time/Tso.ts"
import { MemoryDisk } from "../support.ts"

const epochMs = Date.UTC(2027, 0, 1)
const hour = 3_600_000
const year = 8_760 * hour

class Machine {
  trueMs = epochMs
  wrongMs = 0
  tso!: Tso
  readonly warnings: Array<string> = []
  readonly disk = new MemoryDisk()
  private readonly clock: Clock.Clock = {
    ...Effect.runSync(Clock.Clock),
    currentTimeMillisUnsafe: () => this.trueMs + this.wrongMs,
    monotonicTimeNanosUnsafe: () => BigInt(this.trueMs - epochMs) * 1_000_000n,
    sleep: (duration) =>
      Effect.sync(() => {
        this.trueMs += Duration.toMillis(duration)
      })
  }
  run<A, E>(effect: Effect.Effect<A, E>): Promise<A> {
    const warn = (message: string) => Effect.sync(() => void this.warnings.push(message))
    return effect.pipe(
      Effect.provideService(Clock.Clock, this.clock),
      Effect.provideService(MachineTime, { elapsedOf: () => 0, warn }),
      Effect.runPromise
    )
  }
  log() {
    return makeCommandLog(makeMemoryEngine({ disk: this.disk }))
  }
  async start(): Promise<this> {
    const log = this.log()
    this.tso = await this.run(makeTso(log, this.clock, await this.run(log.load), () => 3_000))
    return this
  }
  async nowMs(): Promise<number> {
    return (await this.run(this.tso.next(1))).physical
  }
  /** Lets `ms` pass, and sets the clock at their end. Returns how far the time has moved. */
  async pass(how: "run" | "close" | "crash", ms: number, wrongMs = this.wrongMs): Promise<number> {
    const beforeMs = await this.nowMs()
    if (how === "close") await this.run(this.tso.close)
    if (how === "crash") this.disk.crash()
    this.trueMs += ms
    this.wrongMs = wrongMs
    if (how !== "run") await this.start()
    return (await this.nowMs()) - beforeMs
  }
}

const storiesOf = (...errors: Array<number>) =>
  fc.array(
    fc.tuple(
      fc.constantFrom("run", "close", "crash"),
      fc.constantFrom(7_000, 0.7 * hour, 50 * hour),
      fc.constantFrom(0, ...errors)
    ),
    { maxLength: 20, size: "max" }
  )
const runs = { numRuns: 100 }

test("property: over clock steps and restarts, the time rises, dates match the clock, and a step closes the offset first", () =>
  fc.assert(
    fc.property(storiesOf(-epochMs, -year, -hour, 5_000, hour, year), async (story) => {
      const machine = await new Machine().start()
      for (const [how, ms, wrongMs] of story) {
        const beforeMs = await machine.nowMs()
        const nowMs = beforeMs + (await machine.pass(how, ms, wrongMs))
        const clockMs = machine.trueMs + wrongMs
        expect(nowMs).toBeGreaterThanOrEqual(Math.max(beforeMs, clockMs))
        expect(nowMs - machine.tso.aheadMs() - clockMs).toBeWithin(0, 2)
        if (how === "run") expect(Math.abs(nowMs - Math.max(beforeMs + ms, clockMs))).toBeLessThanOrEqual(100)
      }
    }),
    runs
  ))

test("property: a clock that is set back by years expires nothing early, and leaves no offset once corrected", () =>
  fc.assert(
    fc.property(storiesOf(-epochMs, -30 * year, -year), async (story) => {
      const machine = await new Machine().start()
      for (const step of story) {
        await machine.pass(...step)
        expect(await machine.nowMs()).toBeLessThanOrEqual(machine.trueMs)
      }
      await machine.pass("run", 1_000, 0)
      expect(await machine.nowMs()).toBe(machine.trueMs)
    }),
    runs
  ))

const fromRecord = (time?: { atMs: number; aheadMs: number }) => async (machine: Machine) => {
  await machine.run(
    machine.log().write([{ type: "tsoWindow", untilMs: epochMs + year, ...(time && { time }) }], { sync: true })
  )
  await machine.start()
}
const waysAhead: Record<string, (machine: Machine) => Promise<unknown>> = {
  "a step": (machine) => machine.pass("run", 1_000, year).then(() => machine.pass("run", 1_000, 0)),
  "a boot": (machine) => machine.pass("crash", 1_000, year).then(() => machine.pass("close", 0, 0)),
  "a restore": (machine) => machine.run(machine.tso.raise(composeTimestamp(epochMs + year - 1, 0))),
  "release 0.5": fromRecord({ atMs: epochMs + year, aheadMs: year }),
  "a release that saved no time": fromRecord()
}

test.each(Object.keys(waysAhead))(
  "a time that is ahead after %s counts runs and stops in full, but no boot in 1970",
  async (way) => {
    const machine = await new Machine().start()
    await waysAhead[way]!(machine)
    await machine.pass("run", 1_000)
    for (const how of ["run", "close", "crash"] as const) expect(await machine.pass(how, 50 * hour)).toBe(50 * hour)
    expect(machine.tso.aheadMs()).toBe(year)
    expect((await machine.pass("close", 0, -epochMs)) + (await machine.pass("close", 0, 0))).toBeLessThan(5)
    expect(machine.warnings.at(-1)).toContain("the length of the stop is not known")
  }
)

test("a clock offset is reported once, and is a problem only while it is new", async () => {
  const machine = await new Machine().start()
  await machine.pass("run", 1_000, -hour)
  expect(machine.tso.newAheadMs()).toBe(hour)
  await machine.pass("run", settleMs)
  expect(machine.tso.newAheadMs()).toBe(0)
  await machine.pass("close", 1_000)
  expect(machine.warnings).toEqual([expect.stringContaining("60 min ahead of the clock")])
})

test.each([0, hour])(
  "the small steps that correct a drift leave a clock offset of %d ms as it is",
  async (clockOffsetMs) => {
    const machine = await new Machine().start()
    await machine.pass("run", 1_000, -clockOffsetMs)
    for (const stepMs of [-200, 200]) {
      for (let hours = 0; hours < 500; hours++) await machine.pass("run", hour, machine.wrongMs + stepMs)
      expect(machine.tso.aheadMs()).toBe(clockOffsetMs)
    }
  }
)

test.each([0, hour])(
  "leaders whose clocks differ a little leave a clock offset of %d ms as it is",
  async (clockOffsetMs) => {
    const machine = await new Machine().start()
    await machine.pass("run", 1_000, -clockOffsetMs)
    for (let changes = 1; changes < 100; changes++) {
      await machine.pass("run", 5_000)
      await machine.pass("close", 20, -clockOffsetMs - (changes % 2) * 240)
    }
    expect(machine.tso.aheadMs()).toBe(clockOffsetMs)
  }
)

test.each(["run", "close"] as const)("small steps back stop the time for under two seconds: %s", async (how) => {
  const machine = await new Machine().start()
  for (let steps = 0; steps < 10; steps++) {
    const beforeMs = machine.tso.nowMs()
    await machine.pass(how, 10, machine.wrongMs - 900)
    expect(machine.tso.nowMs()).toBeGreaterThanOrEqual(beforeMs)
  }
  expect(await machine.pass("run", 2_000)).toBeGreaterThan(0)
})
