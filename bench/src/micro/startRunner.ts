/**
 * A `Runner` in a process of its own, so that two checkouts or engines share no heap, compiled code or native library. The process is suspended
 * between requests. Otherwise its flushes and compactions would cost it nothing, and would slow down the other's trial.
 */
import { join } from "node:path"
import { isTiny } from "../tiny.ts"
import type { Runner, RunnerOptions } from "./Runner.ts"
import type { Reply, Request } from "./runnerProcess.ts"

/** Takes one request at a time. Its errors start with `name`. */
export const startRunner = async (
  name: string,
  options: RunnerOptions,
  stack: AsyncDisposableStack
): Promise<Runner> => {
  let onReply = (_: Reply): void => {}
  const main = join(import.meta.dir, "runnerProcess.ts")
  const child = Bun.spawn([process.execPath, main, ...(isTiny ? ["--tiny"] : [])], {
    stdio: ["ignore", "inherit", "inherit"],
    ipc: (reply: Reply) => onReply(reply)
  })
  const kill = (): void => child.kill("SIGKILL")
  // The process must end before its directory is deleted.
  process.prependOnceListener("exit", kill)
  stack.defer(async () => {
    process.off("exit", kill)
    kill()
    await child.exited
  })
  const ended = child.exited.then((code): Reply => ({ error: `its process ended with ${child.signalCode ?? code}` }))
  const signal = (kind: "SIGSTOP" | "SIGCONT"): void => {
    if (process.platform !== "win32") child.kill(kind)
  }
  const call =
    <Result>(method: Request["method"]) =>
    async (...args: ReadonlyArray<unknown>): Promise<Result> => {
      const replied = new Promise<Reply>((resolve) => {
        onReply = resolve
      })
      signal("SIGCONT")
      if (child.exitCode === null && child.signalCode === null) child.send({ method, args } satisfies Request)
      const reply = await Promise.race([replied, ended])
      signal("SIGSTOP")
      if ("error" in reply)
        throw new Error(reply.error.startsWith(`${name}: `) ? reply.error : `${name}: ${reply.error}`)
      return reply.value as Result
    }
  await call("start")(options)
  return {
    open: call("open"),
    prepare: call("prepare"),
    sample: call("sample"),
    finish: call("finish"),
    close: call("close")
  }
}
