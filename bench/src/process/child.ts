/** Starts the processes of a benchmark, waits until they are ready, and stops all of them at the end. */
import { commandOf } from "../../../packages/node/src/testing/commandOf.ts"

const startTimeoutMs = 120_000
const stopTimeoutMs = 8_000
const linesKept = 40

/** The running processes. If the benchmark is interrupted, they are stopped too. */
const running = new Set<{ kill(signal: "SIGKILL"): void }>()
process.once("exit", () => {
  for (const child of running) child.kill("SIGKILL")
})
// The listener stays, because `bun run` passes Ctrl-C on, and that second signal must not end the clean-up.
for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => process.exit(1))

export const killAtExit = (child: Pick<Bun.Subprocess, "exited" | "kill">): void => {
  running.add(child)
  void child.exited.then(() => running.delete(child))
}

export interface Child {
  readonly pid: number
  readonly startedMs: number
  /** Waits for an output line that matches, also an earlier one. Fails if the process ends, or after a timeout. */
  line(pattern: RegExp): Promise<RegExpExecArray>
  /** Like `line`, but ignores earlier lines. */
  next(pattern: RegExp): Promise<RegExpExecArray>
  /** Waits without a timeout until the process ends. Fails with its last output, unless the exit code is 0. */
  finished(): Promise<void>
  isRunning(): boolean
  stop(signal?: "SIGTERM" | "SIGKILL"): Promise<void>
}

export const spawnChild = (
  name: string,
  command: ReadonlyArray<string>,
  env: Readonly<Record<string, string>> = {},
  place: { readonly cwd?: string; readonly uid?: number; readonly gid?: number } = {}
): Child => {
  const startedMs = performance.now()
  const [runtime, main = "", ...args] = command
  const isSource = runtime === process.execPath && main.endsWith(".ts")
  const child = Bun.spawn(isSource ? [...commandOf(main), ...args] : [...command], {
    ...place,
    stdin: "ignore",
    stdout: "pipe",
    stderr: "pipe",
    env: { ...process.env, ...env }
  })
  killAtExit(child)
  const said: Array<string> = []
  let look = (): void => {}
  const follow = async (stream: ReadableStream<Uint8Array>) => {
    const decoder = new TextDecoder()
    let partial = ""
    for await (const chunk of stream) {
      const lines = (partial + decoder.decode(chunk, { stream: true })).split("\n")
      partial = lines.pop() ?? ""
      said.push(...lines)
      if (said.length > linesKept) said.splice(0, said.length - linesKept)
      look()
    }
  }
  const outputEnded = Promise.all([follow(child.stdout), follow(child.stderr)])
  const wait = (pattern: RegExp): Promise<RegExpExecArray> =>
    new Promise((resolve, reject) => {
      const fail = (why: string) => {
        clearTimeout(timer)
        reject(new Error(`${name} ${why}:\n${said.join("\n")}`))
      }
      const timer = setTimeout(() => fail("did not print the expected line in time"), startTimeoutMs)
      look = () => {
        const found = said.map((line) => pattern.exec(line)).find((match) => match !== null)
        if (found === undefined || found === null) return
        clearTimeout(timer)
        resolve(found)
      }
      void child.exited.then((code) => fail(`ended with ${code}`))
      look()
    })
  return {
    pid: child.pid,
    startedMs,
    line: wait,
    next: (pattern) => {
      said.length = 0
      return wait(pattern)
    },
    finished: async () => {
      const [code] = await Promise.all([child.exited, outputEnded])
      if (code !== 0) throw new Error(`${name} ended with ${child.signalCode ?? code}:\n${said.join("\n")}`)
    },
    isRunning: () => child.exitCode === null && child.signalCode === null,
    stop: async (signal = "SIGTERM") => {
      child.kill(signal)
      const timer = setTimeout(() => child.kill("SIGKILL"), stopTimeoutMs)
      await child.exited
      clearTimeout(timer)
    }
  }
}

export const until = async <A>(
  what: string,
  timeoutMs: number,
  attempt: () => Promise<A | undefined>,
  pauseMs = 50
): Promise<A> => {
  const endMs = performance.now() + timeoutMs
  for (;;) {
    const found = await attempt()
    if (found !== undefined) return found
    if (performance.now() > endMs) throw new Error(`${what}: not after ${timeoutMs} ms`)
    await Bun.sleep(pauseMs)
  }
}
