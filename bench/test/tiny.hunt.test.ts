/**
 * Each benchmark runs once at a tiny size. Most fail by themselves on a wrong answer; here their counts are checked too, but
 * never their times. They share one process, because its imports take longer than many of them.
 */
import { beforeAll, describe, expect, test } from "bun:test"
import { resultOf } from "../src/app/runPlan.ts"
import { benchNames } from "../src/tiny.ts"
import { runTiny, timeoutMs } from "./runTiny.ts"

const expectRows = (rows, count: number, isRight): void => {
  expect(rows).toHaveLength(count)
  expect(rows.filter((row) => !isRight(row))).toEqual([])
}

const checks = {
  micro: ({ results }, output) => {
    expect(new Set(results.map(({ variant }) => variant))).toEqual(new Set(["sqlite", "rocksdb", "memory", ""]))
    expectRows(results, results.length, (row) => row.samples >= 10 && row.p50Micros > 0)
    expect(output).toMatch(/^operation +item +mean µs\/item/m)
  },
  cluster: ({ results }) => expectRows(results, 4, (row) => row.errors === 0 && row.keysPerSecond > 0),
  path: ({ columns, results: [{ rows }] }) => {
    expect(rows.map(({ store }) => store).sort()).toEqual(["follower", "follower", "leader"])
    expect(rows.find(({ store }) => store === "leader").each[columns.indexOf("log appends")]).toBeGreaterThanOrEqual(1)
  },
  fill: (rows, output) => {
    expect(rows.map(({ keys }) => keys)).toEqual(Array.from({ length: 10 }, (_, i) => 64 * (i + 1)))
    expect(output.match(/^sqlite +all keys .* 0$/gm), "gets without errors").toHaveLength(2)
  },
  mixed: ({ results }) => expectRows(results, 6, (row) => row.errors === 0 && row.opsPerSecond > 0),
  embedded: ({ firstWrites, idle, results }) => {
    expectRows(firstWrites, 4, ({ runs }) => runs.length === 1)
    expect(idle).toHaveLength(1)
    expectRows(results, 24, ({ roundsMs }) => roundsMs.length === 1)
  },
  idle: ({ results }) => expectRows(results, 4, (row) => row.process === "scheduler" || row.heapBytes > 0),
  memory: ({ results }) => expectRows(results, 3, (row) => row.residentBytes > 0),
  scheduler: ({ results }) => expectRows(Object.values(results.large), 9, Number.isFinite),
  split: ({ split }) => expectRows(split, 1, (row) => row.splits > 0 && row.failedCalls === 0),
  spread: ({ results }) => expectRows(results[0].rows, 2, ([, regions, puts]) => regions === "1" && puts > 0),
  txn: ({ results }) =>
    expectRows(
      results[0].rows.filter(([name, system]) => !`${name}${system}`.includes("etcd")),
      18,
      ([, , rate]) => rate > 0
    ),
  failover: ({ results }) =>
    expect(results.pauses[0]).toMatchObject({ system: "ReefKV", signal: "SIGKILL", errors: [] }),
  steady: ({ results }) => expectRows(results, 2, (row) => row.percentOfCore > 0),
  bulk: ({ results }) => expectRows(results, 2, ({ costs }) => costs[0][0].cpuMs > 0),
  backup: ({ rows }) => expectRows(rows, 2, ([, figure]) => figure > 0),
  app: ({ results: [{ plan, systems }, orderEntry] }, output) => {
    for (const system of orderEntry.systems)
      expect(system.results.map(({ kind }) => kind)).toEqual(["timing", "timing"])
    expect(systems.map(({ name }) => name)).toEqual(["reefkv", "sqlite"])
    const answers = {
      "count-first": 100,
      count: 100,
      "aged-count": 200,
      "count-index": 25,
      "count-written": 104,
      "count-index-written": 26,
      update: 1,
      clear: 20,
      "count-cleared": 0
    }
    for (const system of systems) {
      expect(system.results.map(({ row }) => row).sort()).toEqual(plan.rows.toSorted())
      for (const [row, answer] of Object.entries(answers)) expect(resultOf(system, row)).toMatchObject({ answer })
    }
    for (const line of [/^row +reefkv +sqlite +reefkv ÷ sqlite$/m, /^clear \(20\) +\d/m, /^memory-load +\d/m])
      expect(output).toMatch(line)
  }
}

test("each benchmark has a check", () => {
  // grow and ycsb have files of their own.
  expect([...Object.keys(checks), "grow", "ycsb"].sort()).toEqual(benchNames.toSorted())
})

describe.skipIf(process.platform !== "linux")("--tiny", () => {
  let run: Awaited<ReturnType<typeof runTiny>>
  beforeAll(async () => {
    run = await runTiny(Object.keys(checks), "--full")
  }, timeoutMs)
  test.each(Object.keys(checks))("%s", (name) => checks[name](run.json[name], run.output))
})

describe("micro with a module", () => {
  const run = (only: string) => runTiny(["micro"], "--engines", "memory,./forgetfulEngine.ts", "--only", only)

  test(
    "its engine stands beside the others",
    async () => {
      expect((await run("put")).output).toMatch(/^ +operation +memory +forgetful$/m)
    },
    timeoutMs
  )

  test(
    "a wrong answer ends the run",
    async () => {
      expect(await run("getMany").catch(String)).toContain(
        "error: ./forgetfulEngine.ts: engine getMany of 64: a value is not the written one"
      )
    },
    timeoutMs
  )
})

test.skipIf(process.platform !== "linux")(
  "micro counts the bytes of a custom engine",
  async () => {
    const engines = "../../examples/engine/logEngine.ts"
    const { results } = (await runTiny(["micro"], "--engines", engines, "--only", "large data")).json.micro
    expectRows(results, 3, (row) => row.samples >= 10 && row.marginPercent > 0)
    expect(results.map(({ waitsForDisk }) => waitsForDisk)).toEqual([false, false, true])
    const { dataBytes, diskBytes, putBytes, writtenBytes } = results[2].footprint
    expect(diskBytes).toBeGreaterThan(dataBytes)
    expect(writtenBytes).toBeGreaterThan(putBytes)
  },
  timeoutMs
)

test(
  "micro --against has a ratio for each round",
  async () => {
    const flags = ["--against", "../..", "--rounds", "3", "--engines", "memory", "--only", "engine put"]
    const { against, results } = (await runTiny(["micro"], ...flags)).json.micro
    expectRows([...results, ...against.results], 4, (row) => row.samples >= 10)
    expectRows(against.comparisons, 2, (row) => row.roundRatios.length === 3 && row.ratio > 0)
  },
  timeoutMs
)

test.skipIf(process.platform !== "linux")(
  "app --paired compares each row that can be paired",
  async () => {
    const flags = ["--paired", "--against", "../..", "--suites", "embedded,jobs,order-entry", "--systems", "reefkv"]
    const { results } = (await runTiny(["app"], ...flags)).json.app
    const rows = results.flatMap((run) => run.rows)
    expectRows(rows, 27, ({ comparisons, slicesMs }) => slicesMs.length === 2 && comparisons[0].timesFaster > 0)
  },
  timeoutMs
)

test.each([
  ["app", "--plant 10", "bench app does not use --plant"],
  ["app", "--paired --against ../.. --rounds 3", "bench app does not use --rounds"],
  ["split", "--against .", "bench split does not use --against"],
  ["micro", "--full --against ../..", "bench micro does not use --full"],
  ["micro", "--rounds 3", "bench micro does not use --rounds"],
  ["failover", "--rate 20 --kills 1", "bench failover does not use --kills"],
  ["backup", "--only manual --against .", "bench backup does not use --against"],
  ["path txn", "--keys 10 --svg a.svg", "none of the benchmarks path, txn uses --svg;"]
])(
  "%s %s is rejected before any work",
  async (names, flags, message) => {
    expect(await runTiny(names.split(" "), ...flags.split(" ")).catch(String)).toContain(`with 1:\nerror: ${message}`)
  },
  timeoutMs
)

test.skipIf(process.platform !== "linux")(
  "failover --rate counts each planned call",
  async () => {
    const { json } = await runTiny(["failover"], "--rate", "20", "--seconds", "1", "--only", "one")
    expect(json.failover.results.map(({ call }) => call)).toEqual(["get", "insert"])
    expectRows(json.failover.results, 2, (row) => row.calls === 20 && row.p50Ms > 0 && row.p50Ms <= row.p999Ms)
  },
  timeoutMs
)
