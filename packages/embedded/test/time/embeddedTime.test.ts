/** TTLs and timestamps of an embedded store follow elapsed time. The rules are tested in the scheduler, on virtual time. */
import { afterEach, expect, setSystemTime, spyOn, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { MachineTime } from "@reefkv/scheduler"
import { physicalMsOf } from "@reefkv/wire"
import { Effect } from "effect"
import { open } from "../../src/clients/open.ts"
import { machineTime } from "../../src/time/machineTime.ts"

const hour = 3_600_000
const realNow = Date.now
const timeOf = async (kv) => physicalMsOf(await kv.snapshot().timestamp())
afterEach(() => void setSystemTime())

const temporary = () => {
  const directory = mkdtempSync(join(tmpdir(), "reefkv-time-"))
  return { directory, [Symbol.dispose]: () => rmSync(directory, { recursive: true }) }
}

test("restarts do not move the time ahead", async () => {
  using files = temporary()
  for (let i = 0; i < 4; i++) {
    await using kv = await open(files.directory)
    expect(await timeOf(kv)).toBeLessThanOrEqual(Date.now() + 1)
  }
})

test("a clock that is set back changes no TTL, also after a restart, and is reported", async () => {
  using files = temporary()
  const warnings: Array<string> = []
  const options = { directory: files.directory, onClockWarning: (message) => warnings.push(message) }
  const first = await open(options)
  await first.put("key", "value", { ttlSeconds: 1_800 })
  using _ = spyOn(Date, "now").mockImplementation(() => realNow() - hour)
  const expectRightTime = async (kv) => {
    expect(await kv.getTtl("key")).toBeWithin(1_500, 1_802)
    expect(Math.abs((await timeOf(kv)) - realNow())).toBeLessThan(hour / 12)
    await kv.close()
  }
  await expectRightTime(first)
  expect(warnings).toEqual([expect.stringContaining("60 min ahead of the clock")])
  await expectRightTime(await open(options))
})

test("a test lets time pass with setSystemTime", async () => {
  await using kv = await open()
  await kv.put("key", "value", { ttlSeconds: 600 })
  const laterMs = Date.now() + hour
  setSystemTime(laterMs)
  expect([await kv.get("key"), await timeOf(kv)]).toEqual([undefined, laterMs])
})

test("a simulation can keep the step of a frozen clock from counting as elapsed time", () => {
  setSystemTime(Date.now())
  const elapsed = Effect.map(
    machineTime(() => {}),
    ({ elapsedOf }) => elapsedOf(-hour)
  )
  expect(Effect.runSync(elapsed)).toBe(-hour)
  expect(Effect.runSync(Effect.provideService(elapsed, MachineTime, MachineTime.defaultValue()))).toBe(0)
})
