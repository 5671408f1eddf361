/** Each setting that can change at run time has one spelling: that of a file, of the environment, of a flag and of `ctl config`. */
import { afterAll, expect, test } from "bun:test"
import { decodeConfig, envName, keyName, runtimeSettings, schedulerKeys } from "@reefkv/server"
import { Effect, Exit, Result, Scope } from "effect"
import { defaultSchedulerConfig } from "../../../scheduler/src/index.ts"
import { configChangeOf } from "../../../server/src/pd/http/configJson.ts"
import { changeOf } from "../../src/commands/config.ts"
import { startClusterIn } from "../support/cluster.ts"
import { jsonAt, runAt } from "../support/runCtl.ts"

const scope = Scope.makeUnsafe()
afterAll(() => Effect.runPromise(Scope.close(scope, Exit.void)))

const fields = Object.keys(defaultSchedulerConfig)
const bareName = (field) => keyName("schedule", field).replace("schedule.", "")
const throughCtl = (name, text) => Result.merge(configChangeOf(Object.fromEntries([changeOf(name, text)])))
const rowsOf = (lines) =>
  lines[0]
    .split("\n")
    .slice(1)
    .map((row) => row.replace(/ +/, " "))

/** Each key is tried with all of these, and accepts those of its form. */
const texts = ["", "0", "3", "0.25", "1,4", "TRUE", "Off", "zone, 1.0", "2d", "1h 30m", "1.1s", "10MiB", "1001B"]

test.each(fields)("%s: ctl config and the HTTP API read what a file, a variable and a flag can have", (field) => {
  const name = bareName(field)
  const table = { schedule: { [field]: { ...schedulerKeys.schedule[field], resolve: undefined } } }
  const read = (sources) =>
    Effect.runSync(Effect.orElseSucceed(decodeConfig(table, sources), () => undefined))?.schedule
  const accepted = texts.filter((text) => read({ flags: { [`schedule.${name}`]: text } }) !== undefined)
  expect(accepted).not.toEqual([])
  for (const text of accepted) {
    const inFile = read({ toml: { path: "a.toml", text: `[schedule]\n${name} = "${text}"` } })
    expect({
      text,
      flag: read({ flags: { [`schedule.${name}`]: text } }),
      variable: read({ env: { [envName("schedule", field)]: text } }),
      ctl: throughCtl(name, text),
      withSection: throughCtl(`schedule.${name}`, text),
      http: Result.merge(configChangeOf({ [name]: text }))
    }).toEqual({ text, flag: inFile, variable: inFile, ctl: inFile, withSection: inFile, http: inFile })
  }
})

test("no name means two settings", () => {
  const names = runtimeSettings.flatMap(({ jsonName, name }) => [...new Set([name, jsonName])])
  expect(new Set(names).size).toBe(names.length)
})

test.each([
  ["max-store-down-time", "1h", { maxStoreDownMs: 3_600_000 }],
  ["reefkv.store-unhealthy-ms", "300", { storeUnhealthyMs: 300 }],
  ["replication.location-labels", '["zone","host"]', { locationLabels: ["zone", "host"] }],
  ["isolation-level", '""', { isolationLevel: "" }],
  ["enable-joint-consensus", "false", { useJointConsensus: false }],
  ["max-merge-region-size", "0.5", { maxMergeRegionBytes: 524_288 }],
  ["max-merge-region-size", "0.1", { maxMergeRegionBytes: 104_858 }]
])("the name and the value of the JSON are accepted too: %s %s", (name, text, change) => {
  expect(throughCtl(name, text)).toEqual(change)
})

test("a change is sent in the form that schedulers of all releases accept", () => {
  expect(changeOf("max-store-down", "2d")).toEqual(["max-store-down-time", 172_800_000])
  expect(changeOf("store-disconnected", "30s")).toEqual(["store-disconnected-ms", 30_000])
  expect(changeOf("max-merge-region-size", "512KiB")).toEqual(["max-merge-region-size", 0.5])
})

test("ctl config shows each setting as a file has it; --json and the names of the JSON keep PD's form", async () => {
  const { address } = await startClusterIn(scope)
  const config = async (...args) => rowsOf(await runAt(address, "config", ...args))
  const inFile = fields.map((field) =>
    `${keyName("schedule", field)} ${schedulerKeys.schedule[field].defaultText}`.trim()
  )
  expect((await config()).filter((row) => !row.startsWith("cluster-version")).sort()).toEqual(inFile.sort())

  expect(await runAt(address, "config", "gc-life-time", "3600")).toContain("3600 has no unit. Write 3600s")
  expect(await config("gc-life-time")).toEqual(["schedule.gc-life-time 10m"])
  await runAt(address, "config", "gc-life-time", "1h")
  expect(await config("gc-life-time")).toEqual(["schedule.gc-life-time 1h"])
  expect(await runAt(address, "config", "max-store-down", "30")).toContain("30 has no unit")
  expect(await config("gc-life-time")).toEqual(["schedule.gc-life-time 1h"])
  await runAt(address, "config", "gc-life-time", "1209600ms")
  expect(await config("gc-life-time")).toEqual(["schedule.gc-life-time 1209600ms"])
  await runAt(address, "config", "max-store-down", "2d")
  expect(await config("max-store-down")).toEqual(["schedule.max-store-down 2d"])
  expect(await config("max-store-down-time")).toEqual(["schedule.max-store-down-time 48h0m0s"])
  expect(await config("slow-disk")).toEqual(["schedule.slow-disk 50ms"])
  expect(await config("slow-disk-ms")).toEqual(["reefkv.slow-disk-ms 50"])
  expect(await jsonAt(address, "config", "slow-disk")).toEqual({ "reefkv.slow-disk-ms": 50 })
  expect(await runAt(address, "config", "store-unhealthy", "3d")).toBe(
    "CtlError: store-disconnected (20s), store-unhealthy (3d) and max-store-down (2d) must rise in this order"
  )
  expect(await runAt(address, "config", "tso-save-interval", "1h")).toBe(
    "CtlError: tso-save-interval must be at most 1m, got 1h"
  )
})

test("a bare ctl gc keeps the configured history, and is refused while GC is off", async () => {
  const { address } = await startClusterIn(scope)
  await runAt(address, "config", "gc-life-time", "24h")
  const [printed] = await runAt(address, "--json", "gc")
  const safePointMs = Number(BigInt(JSON.parse(printed).safe_point) >> 18n)
  expect(Math.round((Date.now() - safePointMs) / 3_600_000)).toBe(24)
  await runAt(address, "config", "gc-mode", "off")
  expect(await runAt(address, "gc")).toContain("Give --keep-minutes")
})
