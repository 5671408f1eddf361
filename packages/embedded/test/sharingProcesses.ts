/** Several users of one directory: in this process, or in processes that can be stopped and killed. */
import { join } from "node:path"
import { createInterface } from "node:readline"
import { Readable } from "node:stream"
import { open } from "../src/clients/open.ts"

/** As another process would, which does not know what this one has open. */
export const openElsewhere = (options) => {
  globalThis[Symbol.for("reefkv/directories/2")]?.clear()
  return open(options)
}

export const until = async (isTrue) => {
  while (!(await isTrue())) await Bun.sleep(2)
}

/** The error of a call. */
export const errorOf = (call) =>
  call.then(
    () => Promise.reject(new Error("the call has not failed")),
    (error) => error
  )

export const isOwner = (kv) => kv.embedded.advanceClock(0)

/** `run` calls a function in the process, with an object that keeps its state. The function cannot use variables of the test. */
export const startProcess = () => {
  const child = Bun.spawn([process.execPath, join(import.meta.dir, "sharingProcess.ts")], {
    stdin: "pipe",
    stdout: "pipe",
    stderr: "inherit"
  })
  const calls: Array<PromiseWithResolvers<unknown>> = []
  createInterface({ input: Readable.fromWeb(child.stdout) }).on("line", (line) => {
    const { error, id, value } = JSON.parse(line)
    if (error === undefined) calls[id].resolve(value)
    else calls[id].reject(Object.assign(new Error(error.message), error))
  })
  const run = (code, argument?) => {
    const id = calls.push(Promise.withResolvers()) - 1
    child.stdin.write(`${JSON.stringify([id, String(code), argument])}\n`)
    child.stdin.flush()
    return calls[id].promise
  }
  const kill = async () => {
    child.kill("SIGKILL")
    await child.exited
  }
  const openIn = (options) =>
    run(async (self, given) => {
      self.kv = await self.open(given)
    }, options)
  return { child, run, kill, open: openIn, [Symbol.asyncDispose]: kill }
}
