/** Further processes of the same program. A worker answers one request at a time, and ends with its parent. */
import { fork } from "node:child_process"
import { on, once } from "node:events"
import type { Task } from "../Task.ts"

type Message<Reply> = { readonly reply: Reply } | { readonly notice: number }

export interface WorkerProcess<Request, Reply> {
  readonly pid: number
  ask(request: Request): Promise<Reply>
  /** Gets what the worker passes to `notify`. */
  onNotice: (notice: number) => void
  kill(): Promise<void>
}

/** Resolves when the worker has called `serve`. */
export const startWorker = async <Request extends object, Reply>(
  task: Task
): Promise<WorkerProcess<Request, Reply>> => {
  const child = fork(process.argv[1]!, [JSON.stringify(task)])
  const crash = (code: number | null, signal: string | null) => {
    // Thrown from a listener, this ends the process. The row would otherwise wait for the worker for ever.
    throw new Error(`a worker ended with ${code ?? signal}`)
  }
  child.on("exit", crash)
  await once(child, "message")
  let onReply = (_: Reply): void => {}
  const worker: WorkerProcess<Request, Reply> = {
    pid: child.pid!,
    ask: (request) =>
      new Promise((resolve) => {
        onReply = resolve
        child.send(request)
      }),
    onNotice: () => {},
    kill: async () => {
      child.off("exit", crash).kill("SIGKILL")
      await once(child, "exit")
    }
  }
  child.on("message", (message: Message<Reply>) =>
    "notice" in message ? worker.onNotice(message.notice) : onReply(message.reply)
  )
  return worker
}

export const notify = (notice: number): void => void process.send?.({ notice })

export const serve = async <Request, Reply>(answer: (request: Request) => Promise<Reply>): Promise<void> => {
  process.once("disconnect", () => process.exit(1))
  const requests = on(process, "message")
  process.send?.("ready")
  for await (const [request] of requests) process.send?.({ reply: await answer(request as Request) })
}
