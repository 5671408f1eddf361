/** A side is one process of one version, which does nothing until it is asked. */
import { createInterface } from "node:readline"
import { Readable } from "node:stream"
import { killAtExit } from "../../process/child.ts"
import type { Launcher } from "../servers.ts"
import type { Task } from "../Task.ts"
import { type Reply, type Request, replyPrefix } from "./Request.ts"
import { steadyEnvironment } from "./steady.ts"

export interface Side {
  readonly name: string
  /** Fails with the side's name if a call fails or the process ends. */
  ask(request: Request): Promise<number>
}

export const startSide = (task: Task, { node, program }: Launcher): Side & AsyncDisposable => {
  const { name } = task
  const child = Bun.spawn([...node, program, JSON.stringify(task)], {
    stdin: "pipe",
    stdout: "pipe",
    stderr: "inherit",
    env: { ...process.env, ...steadyEnvironment }
  })
  killAtExit(child)
  const lines = createInterface(Readable.from(child.stdout))[Symbol.asyncIterator]()
  const send = async (request: Request) => {
    await child.stdin.write(`${JSON.stringify(request)}\n`)
    await child.stdin.flush()
  }
  return {
    name,
    ask: async (request) => {
      // A broken pipe means that the process has ended, which is reported below.
      await send(request).catch(() => {})
      for (let line = await lines.next(); !line.done; line = await lines.next()) {
        if (!line.value.startsWith(replyPrefix)) continue
        const reply = JSON.parse(line.value.slice(replyPrefix.length)) as Reply
        if ("failure" in reply) throw new Error(`${name}: ${reply.failure}`)
        return reply.value
      }
      const code = await child.exited
      throw new Error(`${name}: the process ended with ${child.signalCode ?? code}`)
    },
    [Symbol.asyncDispose]: async () => {
      child.kill("SIGKILL")
      await child.exited
    }
  }
}
