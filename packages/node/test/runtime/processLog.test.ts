import { expect, spyOn, test } from "bun:test"
import { type StoreEvent, StoreEvents } from "@reefkv/core"
import { Cause, Effect } from "effect"
import { type LogOptions, layerProcessLog } from "../../src/runtime/processLog.ts"
import { printFailure } from "../../src/runtime/runProcess.ts"

const full: StoreEvent = { type: "DiskFull", storeId: 4, availableBytes: 7 }
const started: StoreEvent = { type: "StoreStarted", storeId: 4, regions: 2 }

/** What a process prints for two events and one line that is logged through Effect. */
const linesOf = async (options: LogOptions, text = "two\nlines"): Promise<ReadonlyArray<string>> => {
  const written: Array<string> = []
  using _ = spyOn(process.stderr, "write").mockImplementation((text) => written.push(String(text)) > 0)
  await Effect.gen(function* () {
    const events = yield* StoreEvents
    events.emit(started)
    events.emit(full)
    yield* Effect.logWarning(text, { of: 1 })
  }).pipe(Effect.provide(layerProcessLog(options)), Effect.runPromise)
  return written.join("").trimEnd().split("\n")
}

test("JSON logs have one object on each line, with the event's type and ids", async () => {
  const lines = await linesOf({ level: "warning", format: "json" })
  expect(lines.map((line) => JSON.parse(line))).toEqual([
    {
      time: expect.stringMatching(/^\d{4}-.*Z$/),
      level: "ERROR",
      message: "store 4 refuses writes: its disk has 7 bytes left",
      event: "DiskFull",
      store_id: 4
    },
    { time: expect.any(String), level: "WARN", message: expect.stringContaining("two\nlines") }
  ])
})

test("text logs have one line for each event, from the chosen level on", async () => {
  const lines = await linesOf({ level: "info", format: "text" })
  expect(lines.map((line) => line.replace(/^\S+ /, ""))).toEqual([
    "INFO  store 4 started with 2 regions",
    "ERROR store 4 refuses writes: its disk has 7 bytes left",
    expect.stringMatching(/^WARN {2}two \| lines .*of: 1/)
  ])
})

test("control characters in a message reach neither format, nor the message of a failure", async () => {
  const text = "a\x1b[2J\r\x9b\u202e"
  const escaped = "a\\x1b[2J\\r\\xc2\\x9b\\xe2\\x80\\xae"
  expect((await linesOf({ level: "warning", format: "text" }, text))[1]).toContain(escaped)
  const [, json = ""] = await linesOf({ level: "warning", format: "json" }, text)
  expect(json).toMatch(/^[ -~]+$/)
  expect(JSON.parse(json).message).toStartWith(text)

  using printed = spyOn(console, "error").mockImplementation(() => {})
  printFailure(Cause.fail({ _tag: "StartError", message: `${text}\nerror: another` }))
  expect(printed.mock.calls).toEqual([[`error: ${escaped}\n       error: another`]])
})
