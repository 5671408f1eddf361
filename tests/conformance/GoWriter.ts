/** Drives go/writer.go: a program with client-go that appends to lists, and knows nothing of serializable transactions. */

import { spawn } from "node:child_process"
import { createInterface } from "node:readline"
import type { TransactionRecord } from "../sim/src/checkers/isolation.ts"

export const goCommits = ["one phase", "async commit", "two phases", "pessimistic"] as const

interface Answer {
  readonly id: number
  readonly outcome: TransactionRecord["outcome"]
  /** What was read of each key before the append. It is shorter if the transaction has failed before its commit. */
  readonly lists: ReadonlyArray<ReadonlyArray<string>>
}

export const startGoWriter = (program: string, address: string) => {
  const child = spawn(program, ["-pd", address, "-writer"], { stdio: ["pipe", "pipe", "inherit"] })
  const waiting = new Map<number, (answer: Answer) => void>()
  createInterface(child.stdout).on("line", (line) => {
    if (!line.startsWith("answer ")) return
    const answer: Answer = JSON.parse(line.slice("answer ".length))
    waiting.get(answer.id)?.(answer)
    waiting.delete(answer.id)
  })
  const ended = new Promise<number | null>((resolve) => child.on("close", resolve))
  const failEarly = async (): Promise<never> => {
    throw new Error(`the writer in Go ended with code ${await ended} before it answered`)
  }
  let orders = 0
  return {
    order: (
      how: (typeof goCommits)[number] | "split",
      keys: ReadonlyArray<string>,
      values: ReadonlyArray<string> = []
    ) => {
      const id = ++orders
      const answer = new Promise<Answer>((resolve) => waiting.set(id, resolve))
      child.stdin.write(`${JSON.stringify({ id, how, keys, values })}\n`)
      return Promise.race([answer, failEarly()])
    },
    [Symbol.asyncDispose]: async () => {
      child.stdin.end()
      const code = await ended
      if (code !== 0) throw new Error(`the writer in Go ended with code ${code}`)
    }
  }
}
