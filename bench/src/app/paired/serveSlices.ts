/** The process of one side. It blocks between two requests, so all its work falls into a slice. */
import fs from "node:fs"
import { syncBuiltinESMExports } from "node:module"
import { setImmediate as yieldToEventLoop } from "node:timers/promises"
import { callAll } from "../program/callAll.ts"
import { type Calls, Meter } from "../program/Meter.ts"
import { present } from "../shops/Shop.ts"
import type { Task } from "../Task.ts"
import { type BeginRow, openRows } from "./openRows.ts"
import { type Reply, type Request, replyPrefix } from "./Request.ts"
import { stopClock } from "./StoppedClock.ts"

/** Ends when the benchmark has closed the pipe. Only one request is under way at a time. */
function* requests(): Generator<Request> {
  const buffer = Buffer.alloc(256)
  let line = ""
  for (let bytes = fs.readSync(0, buffer); bytes > 0; bytes = fs.readSync(0, buffer)) {
    line += buffer.toString("latin1", 0, bytes)
    if (!line.endsWith("\n")) continue
    yield JSON.parse(line) as Request
    line = ""
  }
}

/** The duration of a sync would decide how many writes share the next one. */
const skipSyncs = (): void => {
  const fdatasync = (_: number, done: (error: null) => void) => setImmediate(done, null)
  Object.assign(fs, { fdatasync, fdatasyncSync: () => {} })
  syncBuiltinESMExports()
}

/** The first use of a page of memory is slow in a virtual machine, so this allocates more than the young generation. */
const touchYoungGeneration = (): void => {
  const kept: Array<unknown> = []
  for (let i = 0; i < 6000; i++) kept[i % 2] = new Array(1000).fill(i)
}

/** Uses at least so much CPU time, and returns how much. */
const burn = (ms: number): number => {
  const before = process.cpuUsage()
  let usedMs = 0
  while (usedMs < ms) {
    const { system, user } = process.cpuUsage(before)
    usedMs = (system + user) / 1000
  }
  return usedMs
}

export const serveSlices = async (task: Task): Promise<void> => {
  // With an open socket, Node never reports that it is idle. Bun runs only `--tiny`.
  if (task.server === undefined && process.versions.bun === undefined) {
    stopClock()
    skipSyncs()
  }
  const meter = new Meter(task)
  let begin: BeginRow | undefined
  let row: Calls | undefined
  let done = 0
  let sum = 0
  const answer = async (request: Request): Promise<number> => {
    switch (request.type) {
      case "open":
        begin = await openRows(task, request.callsMax)
        touchYoungGeneration()
        return 0
      case "begin":
        row = await present(begin)(request.row, request.calls)
        done = 0
        sum = 0
        return Number(row !== undefined)
      case "slice": {
        const { call, callers } = present(row)
        const stop = meter.start()
        sum += await callAll(done, done + request.calls, callers, call)
        await yieldToEventLoop()
        const { cpuMs } = stop(1)
        done += request.calls
        return cpuMs + burn((cpuMs * request.plantPercent) / 100)
      }
      case "end":
        return row?.readBack?.(done - 1) ?? sum
    }
  }
  for (const request of requests()) {
    const reply: Reply = await answer(request).then(
      (value) => ({ value }),
      (error) => ({ failure: String(error) })
    )
    fs.writeSync(1, `${replyPrefix}${JSON.stringify(reply)}\n`)
  }
}
