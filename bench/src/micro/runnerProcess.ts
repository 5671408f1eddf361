/** The program of a process that serves one `Runner` to `startRunner`. */

import { messageOf } from "@reefkv/wire"
import { makeRunner, type Runner, type RunnerOptions } from "./Runner.ts"

export interface Request {
  readonly method: keyof Runner | "start"
  readonly args: ReadonlyArray<unknown>
}
export type Reply = { readonly value: unknown } | { readonly error: string }

let runner: Runner | undefined

const serve = async ({ args, method }: Request): Promise<unknown> => {
  if (method !== "start") return Reflect.apply(runner![method], runner, args)
  runner = await makeRunner(args[0] as RunnerOptions)
  return undefined
}

const reply = (message: Reply): void => void process.send?.(message)

process.on("message", (request: Request) =>
  serve(request).then(
    (value) => reply({ value }),
    (error: unknown) => reply({ error: messageOf(error) })
  )
)
process.on("disconnect", () => process.exit(1))
