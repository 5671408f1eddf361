/** Calls a SqlFile in the order of the calls: in a thread, or on this one if a bundle lacks the thread's program. */

import { Worker } from "node:worker_threads"
import { errorIn } from "@reefkv/database/internal"
import type { Answer, Request, SqlFile } from "./SqlFile.ts"
import { findThreadProgram, threadAdvice } from "./threadProgram.ts"

export type CallFile = <M extends keyof SqlFile>(
  method: M,
  ...args: Parameters<SqlFile[M]>
) => Promise<ReturnType<SqlFile[M]>>

const inThread = (program: URL, workerData: string) => {
  const worker = new Worker(program, { workerData, execArgv: [], resourceLimits: { maxYoungGenerationSizeMb: 6 } })
  const waiting: Array<(answer: Answer) => void> = []
  let ended: Answer | undefined
  const end = (why: unknown) => {
    ended ??= { problem: `its thread has ended: ${why}` }
    for (const resolve of waiting.splice(0)) resolve(ended)
  }
  worker
    .on("message", (reply: Answer) => waiting.shift()?.(reply))
    .on("error", end)
    .on("exit", end)
    .unref()
  return (request: Request) =>
    ended ??
    new Promise<Answer>((resolve) => {
      worker.postMessage(request)
      waiting.push(resolve)
    })
}

export const openFile = (path = ""): CallFile => {
  const program = findThreadProgram()
  if (program === undefined) throw errorIn("sql", `the thread's program is missing. ${threadAdvice}`, "refused")
  const send = inThread(program, path)
  return async (method, ...args) => {
    const { problem, value } = await send([method, ...args])
    if (problem !== undefined) throw errorIn("sql", problem, method === "select" ? "invalid-argument" : "refused")
    return value as never
  }
}
