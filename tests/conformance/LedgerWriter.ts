/**
 * Drives a real client's writer for ledger.ts. The writer prints `ledger ready`, and then runs each line of its standard
 * input as a transaction, concurrently. It ends with its input.
 *
 *   order   NUMBER COMMIT LOCKING VALUE KEY…    put VALUE under each KEY
 *   answer  ledger NUMBER OUTCOME [DETAIL]
 *
 * ledgerJudge.ts lists the words for COMMIT, LOCKING and OUTCOME.
 */
import { spawn } from "node:child_process"
import { createInterface } from "node:readline"
import { type Answer, type Mode, outcomes, type Write } from "./ledgerJudge.ts"

/** Longer than the retries of each client. */
const answerTimeoutMs = 120_000
/** Of what a failed writer wrote to its standard error. */
const errorCharactersMax = 2_000
const answerLine = new RegExp(`^ledger (\\d+) (${outcomes.join("|")}) ?(.*)$`)

export interface LedgerWriter extends AsyncDisposable {
  readonly ready: Promise<unknown>
  /** Rejects if the writer ends or does not answer. */
  commit(mode: Mode, write: Write): Promise<Answer>
}

export const startWriter = (name: string, [program = "", ...args]: ReadonlyArray<string>): LedgerWriter => {
  const child = spawn(program, args)
  let errors = ""
  const onError = (text: unknown): void => {
    errors = `${errors}${text}`.slice(-errorCharactersMax)
  }
  child.stderr.on("data", onError)
  child.stdin.on("error", onError)
  child.on("error", onError)
  const ended = new Promise<number | null>((resolve) => child.on("close", resolve))
  const waitFor = async <A>(what: string, promise: Promise<A>): Promise<A> => {
    const failure = Promise.withResolvers<never>()
    const fail = (cause: string): void => failure.reject(new Error(`${name} ${cause} before ${what}:\n${errors}`))
    const timer = setTimeout(() => fail(`timed out after ${answerTimeoutMs} ms`), answerTimeoutMs)
    void ended.then((code) => fail(`ended with code ${code}`))
    return Promise.race([promise, failure.promise]).finally(() => clearTimeout(timer))
  }
  const ready = Promise.withResolvers<void>()
  const waiting = new Map<number, (answer: Answer) => void>()
  // The other lines are the client's log.
  createInterface(child.stdout).on("line", (line) => {
    if (line === "ledger ready") ready.resolve()
    const [, number, outcome, detail = ""] = answerLine.exec(line) ?? []
    waiting.get(Number(number))?.({ outcome: outcome as Answer["outcome"], detail })
    waiting.delete(Number(number))
  })
  let orders = 0
  return {
    ready: waitFor("it was ready", ready.promise),
    commit: ({ commit, locking }, { keys, value }) => {
      const answer = new Promise<Answer>((resolve) => waiting.set(++orders, resolve))
      child.stdin.write(`${[orders, commit, locking, value, ...keys].join(" ")}\n`)
      return waitFor(`its answer for ${keys.join(" ")} (${commit}, ${locking})`, answer)
    },
    [Symbol.asyncDispose]: async () => {
      child.kill("SIGKILL")
      await ended
    }
  }
}
