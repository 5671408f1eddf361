/** Starts app/main.ts, sends it calls, and reports what no process may do. */
import { join } from "node:path"
import { msOf } from "@reefkv/database"

/** The reason `killed` is the test's own: the process has ended before its answer. */
export interface Answer {
  readonly value?: unknown
  readonly error?: { readonly reason?: string; readonly message: string }
}

export const show = (value: unknown) => Bun.inspect(value, { depth: 6, compact: true })

/** If the error refuses a read of collected versions: the time of that read's timestamp. */
export const collectedAt = (error: Answer["error"]): number | undefined => {
  const [, timestamp] = /at timestamp (\d+) was garbage collected/.exec(error?.message ?? "") ?? []
  return timestamp === undefined ? undefined : msOf(BigInt(timestamp))
}

/** The processes live for seconds, in which the last tier of compilation costs more than it saves. */
const env = { ...process.env, BUN_JSC_useFTLJIT: "0", BUN_JSC_useConcurrentGC: "0", BUN_JSC_numberOfGCMarkers: "1" }

export class ApplicationProcess {
  name = "a spare process"
  mayEnd = false
  private readonly child
  private readonly ended: Promise<void>
  private readonly open = new Map<number, PromiseWithResolvers<Answer>>()
  private lastId = 0

  /** `onEvent` gets events and warnings. `onFault` gets any output, and an end that was not planned. */
  constructor(onEvent: (name: string, event) => void, onFault: (message: string) => void) {
    this.child = Bun.spawn([process.execPath, join(import.meta.dir, "app/main.ts")], {
      env,
      stdio: ["ignore", "pipe", "pipe"],
      serialization: "advanced",
      ipc: ({ event, id, ...answer }) => {
        if (event === undefined) this.answer(id, answer)
        else onEvent(this.name, event)
      }
    })
    const { exited, stderr, stdout } = this.child
    this.ended = Promise.all([stdout.text(), stderr.text(), exited]).then(([out, err, code]) => {
      if (out + err !== "") onFault(`${this.name} has printed:\n${out}${err}`)
      const isKilled = this.child.signalCode === "SIGKILL"
      if (!this.mayEnd || (code !== 0 && !isKilled)) onFault(`${this.name} has ended with the code ${code}`)
      for (const id of this.open.keys()) this.answer(id, { error: { reason: "killed", message: "no answer" } })
    })
  }

  get openCalls(): number {
    return this.open.size
  }

  attempt(call): Promise<Answer> {
    const id = ++this.lastId
    const answer = Promise.withResolvers<Answer>()
    this.open.set(id, answer)
    this.child.send({ id, call })
    return answer.promise
  }

  async answered(): Promise<void> {
    await Promise.all([...this.open.values()].map(({ promise }) => promise))
  }

  awaitEnd(): Promise<void> {
    this.mayEnd = true
    return this.ended
  }

  kill(): Promise<void> {
    this.child.kill("SIGKILL")
    return this.awaitEnd()
  }

  /** With its database closed, nothing may keep the process alive. */
  exit(): Promise<void> {
    this.child.disconnect()
    return this.awaitEnd()
  }

  private answer(id: number, answer: Answer): void {
    this.open.get(id)?.resolve(answer)
    this.open.delete(id)
  }
}
