/** A part of a scenario, which `program.ts` runs in a process of its own. */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import type { Sandbox } from "./scenarios/Scenario.ts"

/** The highest acknowledged number of each name. */
export type Acks = Record<string, number>

export interface CrashState {
  readonly root: string
  readonly acks: Acks
}

export interface Task {
  readonly scenario: string
  readonly sandbox: Sandbox
  /** The setup, the number of a step, or states to check. A check prints a JSON array with each state's problem, or null. */
  readonly part: "setup" | number | ReadonlyArray<CrashState>
}

export const acksFileOf = ({ home }: Sandbox): string => join(home, "acks")

const timeoutMs = 240_000

/** Returns the task's output. `wrapper` is a command that runs the rest of its arguments. */
export const runTask = async (task: Task, wrapper: ReadonlyArray<string> = []): Promise<string> => {
  const [command, ...args] = [
    ...wrapper,
    process.execPath,
    join(import.meta.dirname, "program.ts"),
    JSON.stringify(task)
  ]
  // In a process group, because a traced process outlives strace.
  const child = spawn(command!, args, { detached: true, stdio: ["ignore", "pipe", "pipe"] })
  let isStopped = false
  const stop = (): void => {
    isStopped = true
    if (child.pid !== undefined) process.kill(-child.pid, "SIGKILL")
  }
  const timer = setTimeout(stop, timeoutMs)
  process.once("exit", stop)
  try {
    const [output, errors, [code, signal]] = await Promise.all([
      text(child.stdout),
      text(child.stderr),
      once(child, "exit")
    ])
    if (isStopped) throw new Error(`the program has not ended within ${timeoutMs} ms: ${errors}`)
    // A step may kill itself.
    if (code === 0 || (signal === "SIGKILL" && typeof task.part === "number")) return output
    throw new Error(`the program has ended with ${signal ?? `exit code ${code}`}: ${errors}`)
  } finally {
    clearTimeout(timer)
    process.off("exit", stop)
  }
}
