/** Runs the checks of one part, and prints a line for each. */
import { inspect } from "node:util"
import { scaled } from "../../../packages/node/src/testing/deadlines.ts"

/** It only catches a hang. */
const checkTimeoutMs = 300_000
const errorCharactersMax = 2_000
let hasFailed = false

const fail = (what: string, error: unknown): void => {
  hasFailed = true
  const errors = error instanceof SuppressedError ? [error.suppressed, error.error] : [error]
  for (const one of errors) console.log(`FAIL  ${what}: ${inspect(one).slice(0, errorCharactersMax)}`)
}

/** A text that `run` returns is added to the line. Resolves to whether the check has passed. */
export const check = async (what: string, run: () => unknown, timeoutMs = checkTimeoutMs): Promise<boolean> => {
  const startedMs = performance.now()
  const hang = Promise.withResolvers<never>()
  const timer = setTimeout(() => hang.reject(new Error(`no end within ${scaled(timeoutMs)} ms`)), scaled(timeoutMs))
  try {
    const note = await Promise.race([run(), hang.promise])
    const seconds = ((performance.now() - startedMs) / 1_000).toFixed(1)
    console.log(`ok    ${what}${typeof note === "string" ? `: ${note}` : ""} (${seconds} s)`)
    return true
  } catch (error) {
    fail(what, error)
    return false
  } finally {
    clearTimeout(timer)
  }
}

/** A check on which the following ones depend, so that its failure ends the part. */
export const step: typeof check = async (what, ...rest) => {
  if (await check(what, ...rest)) return true
  throw new Error(`the remaining checks depend on "${what}"`)
}

/** Ends the process afterwards. An exit, unlike a signal, also kills the servers. */
export const runPart = async (run: () => Promise<unknown>): Promise<never> => {
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1))
  for (const event of ["uncaughtException", "unhandledRejection"]) process.on(event, (error) => fail(event, error))
  await run().catch((error) => fail("the part", error))
  process.exit(hasFailed ? 1 : 0)
}

export const reasonOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => "no error",
    (error) => error.reason ?? String(error)
  )

export const take = async <Item>(count: number, items: AsyncIterable<Item>): Promise<Array<Item>> => {
  const taken: Array<Item> = []
  for await (const item of items) if (taken.push(item) === count) break
  return taken
}
