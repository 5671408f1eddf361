import { describe, expect, test } from "bun:test"
import { Effect, Result } from "effect"
import { decodeConfig, exampleToml, type Sources } from "../../src/config/decode.ts"
import { choice, durationMs, flag, integer, list, pairs, sizeBytes, sizeMib, text } from "../../src/config/key.ts"

const table = {
  server: { addr: text("127.0.0.1:1", "Where to listen."), verbose: flag(false, "Say more.") },
  pd: { endpoints: list(["a:1"], "Schedulers.") },
  storage: { engine: choice(["sqlite", "memory"], "sqlite", "Which engine.") },
  raftstore: {
    tickMs: durationMs(100, "A tick."),
    regionMaxBytes: sizeBytes(144 * 1024 * 1024, "A region."),
    ticks: integer(10, "Ticks.")
  }
}
const decode = (sources: Sources) => Effect.runSync(Effect.result(decodeConfig(table, sources)))
const problems = (sources: Sources): ReadonlyArray<string> => {
  const result = decode(sources)
  return Result.isFailure(result) ? result.failure.problems : []
}
const toml = (body: string): Sources => ({ toml: { path: "reef.toml", text: body } })

describe("decodeConfig", () => {
  test("gives every default if nothing is set", () => {
    const result = decode({})
    expect(Result.isSuccess(result) && result.success).toEqual({
      server: { addr: "127.0.0.1:1", verbose: false },
      pd: { endpoints: ["a:1"] },
      storage: { engine: "sqlite" },
      raftstore: { tickMs: 100, regionMaxBytes: 144 * 1024 * 1024, ticks: 10 }
    })
  })

  test("a flag overrides the environment, and the environment overrides the file", () => {
    const file = toml('[storage]\nengine = "memory"\n[raftstore]\nticks = 1\ntick = "1s"\n')
    const env = { REEFKV_RAFTSTORE_TICKS: "2", REEFKV_RAFTSTORE_TICK: "2s", PATH: "/bin" }
    const result = decode({ ...file, env, flags: { "raftstore.ticks": "3" } })
    expect(Result.isSuccess(result) && [result.success.storage.engine, result.success.raftstore]).toEqual([
      "memory",
      { tickMs: 2_000, regionMaxBytes: 144 * 1024 * 1024, ticks: 3 }
    ])
  })

  test("reads sizes and durations with units, and arrays", () => {
    const result = decode(
      toml('[pd]\nendpoints = ["x:1", "y:2"]\n[raftstore]\nregion-max-size = "1.5MiB"\ntick = "250ms"')
    )
    expect(Result.isSuccess(result) && result.success.pd.endpoints).toEqual(["x:1", "y:2"])
    expect(Result.isSuccess(result) && result.success.raftstore).toEqual({
      tickMs: 250,
      regionMaxBytes: 1_572_864,
      ticks: 10
    })
  })

  test("reports an unknown key and suggests a similar one", () => {
    expect(problems(toml("[raftstore]\nregion-max-siz = 1"))).toEqual([
      "reef.toml: unknown key raftstore.region-max-siz; did you mean raftstore.region-max-size?"
    ])
    expect(problems({ env: { REEFKV_SERVER_ADR: "x" } })).toEqual([
      "environment: unknown variable REEFKV_SERVER_ADR; did you mean REEFKV_SERVER_ADDR?"
    ])
    expect(problems({ flags: { "no.such": "1" } })).toEqual(["unknown flag --no.such"])
    expect(problems(toml("stray = 1"))[0]).toContain('"stray" must be in a section')
  })

  test("reports all invalid values at once, each with its source, the expected form and the value", () => {
    const found = problems({
      ...toml('[storage]\nengine = "rocks"\n[raftstore]\nregion-max-size = "lots"'),
      env: { REEFKV_RAFTSTORE_TICK: "soon" },
      flags: { "raftstore.ticks": "1.5" }
    })
    expect(found).toEqual([
      'storage.engine (reef.toml): expected one of sqlite, memory, got "rocks"',
      'raftstore.tick (environment REEFKV_RAFTSTORE_TICK): expected a duration such as "100ms", "3s", "10m", got "soon"',
      'raftstore.region-max-size (reef.toml): expected a size such as "96MiB", "512KiB" or a number of bytes, got "lots"',
      'raftstore.ticks (flag --raftstore.ticks): expected an integer, got "1.5"'
    ])
  })

  test("reads durations as Go prints them, and choices in any case", () => {
    const tickOf = (tick: string) =>
      Result.getOrUndefined(decode({ flags: { "raftstore.tick": tick } }))?.raftstore.tickMs
    expect(["20m0s", "1h30m", "1.1s", "250 ms", "0"].map(tickOf)).toEqual([1_200_000, 5_400_000, 1_100, 250, 0])
    for (const wrong of ["", "5", "1m5", "-1s", "0.5ms", "1,5s", "1min"]) expect(tickOf(wrong)).toBeUndefined()
    expect(Result.getOrThrow(decode(toml('[storage]\nengine = "Memory"'))).storage.engine).toBe("memory")
  })

  test("reads labels as a table, and a bare size as MiB, as the files of TiKV and PD have them", () => {
    const keys = { server: { labels: pairs("Labels."), mergeBytes: sizeMib(1024, "A size.") } }
    const read = (body: string) => Effect.runSync(decodeConfig(keys, toml(`[server]\n${body}`))).server
    expect(read('labels = { zone = "a", rack = 2 }\nmerge-size = 20')).toEqual({
      labels: ["zone=a", "rack=2"],
      mergeBytes: 20 << 20
    })
    expect(read('labels = ["zone=a"]')).toEqual({ labels: ["zone=a"], mergeBytes: 1024 })
  })

  test("reads arrays of numbers, and integers of 64 bits", () => {
    const { pd, server } = Result.getOrThrow(
      decode(toml("[pd]\nendpoints = [1, 4]\n[server]\naddr = 9007199254740993"))
    )
    expect([pd.endpoints, server.addr]).toEqual([["1", "4"], "9007199254740993"])
  })

  test.each([
    ["[server]\naddr = “a:1”", "write plain quotes"],
    ['[server]\naddr\u00a0= "a:1"', "a no-break space"],
    ['[server]\naddr = "C:\\data"', "in single quotes"],
    ["[server]\n; addr", "a comment begins with #"],
    ["[server]\nverbose: true", "write key = value"],
    ["[server]\nverbose = True", "in lower case"],
    ["[raftstore]\ntick = 100ms", "in quotes"],
    ['[server]\nengine = "memory"', "did you mean storage.engine?"]
  ])("says how to write %j", (body, hint) => {
    expect(problems(toml(body))).toEqual([expect.stringContaining(hint)])
  })

  test("reports invalid TOML with its line", () => {
    expect(problems(toml("[server\naddr = 1"))[0]).toContain("reef.toml: not valid TOML at line")
    expect(problems(toml("[server]\naddr = { a = 1 }"))[0]).toContain("expected a single value, got a table")
  })

  test("the example file of a table decodes to its defaults", () => {
    expect(decode(toml(exampleToml(table)))).toEqual(decode({}))
  })
})
