/**
 * One real process under test: its output, signals and exit. When the test runner exits, it kills all processes that
 * still run.
 *
 *    running ─▶ (paused ─▶ running)* ─▶ ended: exit code, or the signal that ended it
 */
import type { Subprocess } from "bun"
import { commandOf } from "./commandOf.ts"
import { scaled } from "./deadlines.ts"

/** More output lines than this fail the test. */
const linesMax = 20_000
/** How long `stop` waits after SIGTERM or SIGINT before it sends SIGKILL. */
const stopTimeoutMs = 15_000
/** The default timeout for a line or for the end of the process. */
const waitTimeoutMs = 60_000

interface Line {
  readonly from: "stdout" | "stderr"
  readonly text: string
}

export interface Ended {
  /** Undefined if a signal ended the process. */
  readonly code: number | undefined
  readonly signal: string | undefined
  readonly lines: ReadonlyArray<string>
  readonly stderr: string
}

export interface RealProcess {
  readonly name: string
  readonly pid: number
  /** The time of the start, by `performance.now()`. */
  readonly startedMs: number
  readonly lines: ReadonlyArray<Line>
  /**
   * Resolves with the first output line that matches, whether it is already printed or still to come. Rejects with the
   * whole output if the process ends or the timeout passes without such a line.
   */
  waitForLine(pattern: RegExp, timeoutMs?: number): Promise<RegExpExecArray>
  readonly ended: Promise<Ended>
  isRunning(): boolean
  /** Closes the pipes of stdout and stderr, so that the process cannot write to them any more. */
  stopListening(): Promise<void>
  signal(signal: NodeJS.Signals): void
  /** Sends the signal, SIGTERM by default, and waits for the process to end. */
  stop(signal?: "SIGTERM" | "SIGINT"): Promise<Ended>
  /** Sends SIGKILL and waits for the end. */
  kill(): Promise<Ended>
  /** Waits until the process ends by itself; rejects after the timeout. */
  awaitEnd(timeoutMs?: number): Promise<Ended>
}

const running = new Set<Subprocess>()
process.on("exit", () => {
  for (const child of running) child.kill("SIGKILL")
})

export interface SpawnOptions {
  readonly name: string
  /** Path of the program's main module, which Bun runs, or of an executable. */
  readonly main: string
  readonly args: ReadonlyArray<string>
  readonly env?: Readonly<Record<string, string>>
  readonly cwd?: string
  /** The largest size of a file that the process may write. For the process this looks like a full disk. */
  readonly fileKibMax?: number
}

export const spawnProcess = ({ name, main, args, env, cwd, fileKibMax }: SpawnOptions): RealProcess => {
  const startedMs = performance.now()
  const limited = fileKibMax === undefined ? [] : ["bash", "-c", `ulimit -f ${fileKibMax}; exec "$0" "$@"`]
  const child = Bun.spawn([...limited, ...commandOf(main), ...args], {
    stdin: "ignore",
    stdout: "pipe",
    stderr: "pipe",
    env: { ...inheritedEnv(), ...env, AWS_EC2_METADATA_DISABLED: "true" },
    ...(cwd === undefined ? {} : { cwd })
  })
  running.add(child)
  const lines: Array<Line> = []
  const waiting = new Set<() => void>()
  const onLine = (line: Line): void => {
    if (lines.length >= linesMax) throw new Error(`${name} printed more than ${linesMax} lines`)
    lines.push(line)
    for (const wake of waiting) wake()
  }
  const said = () => lines.map(({ text }) => `  ${text}`).join("\n")
  const readers = { stdout: child.stdout.getReader(), stderr: child.stderr.getReader() }
  const read = Promise.all([readLines(readers.stdout, "stdout", onLine), readLines(readers.stderr, "stderr", onLine)])
  let over = false
  const ended = (async (): Promise<Ended> => {
    await child.exited
    running.delete(child)
    await read
    over = true
    for (const wake of waiting) wake()
    return {
      code: child.signalCode === null ? (child.exitCode ?? undefined) : undefined,
      signal: child.signalCode === null ? undefined : String(child.signalCode),
      lines: lines.map(({ text }) => text),
      stderr: lines.flatMap(({ from, text }) => (from === "stderr" ? [text] : [])).join("\n")
    }
  })()

  const end = async (signal: NodeJS.Signals): Promise<Ended> => {
    child.kill(signal)
    const result = await withTimeout(ended, scaled(stopTimeoutMs))
    if (result !== undefined) return result
    child.kill("SIGKILL")
    await ended
    throw new Error(`${name} did not end within ${scaled(stopTimeoutMs)} ms of ${signal}; output:\n${said()}`)
  }
  return {
    name,
    pid: child.pid,
    startedMs,
    lines,
    waitForLine: async (pattern, timeoutMs = waitTimeoutMs) => {
      const deadlineMs = performance.now() + scaled(timeoutMs)
      for (let next = 0; ;) {
        for (; next < lines.length; next++) {
          const match = pattern.exec(lines[next]!.text)
          if (match !== null) return match
        }
        const leftMs = deadlineMs - performance.now()
        if (over) throw new Error(`${name} ended without a line like ${pattern}; output:\n${said()}`)
        if (leftMs <= 0)
          throw new Error(`${name} printed no line like ${pattern} within ${scaled(timeoutMs)} ms; output:\n${said()}`)
        const { promise, resolve } = Promise.withResolvers<void>()
        waiting.add(resolve)
        await withTimeout(promise, leftMs)
        waiting.delete(resolve)
      }
    },
    ended,
    isRunning: () => !over && child.exitCode === null && child.signalCode === null,
    stopListening: async () => {
      await Promise.all([readers.stdout.cancel(), readers.stderr.cancel()])
    },
    signal: (signal) => child.kill(signal),
    stop: (signal = "SIGTERM") => end(signal),
    kill: () => end("SIGKILL"),
    awaitEnd: async (timeoutMs = waitTimeoutMs) => {
      const result = await withTimeout(ended, scaled(timeoutMs))
      if (result !== undefined) return result
      child.kill("SIGKILL")
      await ended
      throw new Error(`${name} did not end within ${scaled(timeoutMs)} ms; output:\n${said()}`)
    }
  }
}

/** The test runner's environment without `REEFKV_*` and `NODE_ENV`, which must not affect the process under test. */
const inheritedEnv = (): Record<string, string> => {
  const kept: Record<string, string> = {}
  for (const [name, value] of Object.entries(process.env)) {
    if (value !== undefined && !name.startsWith("REEFKV_") && name !== "NODE_ENV") kept[name] = value
  }
  return kept
}

const readLines = async (
  reader: { read(): Promise<{ readonly done: boolean; readonly value?: Uint8Array | undefined }> },
  from: Line["from"],
  onLine: (line: Line) => void
): Promise<void> => {
  const decoder = new TextDecoder()
  let rest = ""
  for (;;) {
    const { done, value } = await reader.read()
    if (done) break
    const parts = (rest + decoder.decode(value, { stream: true })).split("\n")
    rest = parts.pop() ?? ""
    for (const text of parts) onLine({ from, text })
  }
  if (rest !== "") onLine({ from, text: rest })
}

/** Resolves to undefined after the timeout. */
const withTimeout = async <A>(promise: Promise<A>, timeoutMs: number): Promise<A | undefined> => {
  let timer: Timer | undefined
  const over = new Promise<undefined>((resolve) => {
    timer = setTimeout(() => resolve(undefined), timeoutMs)
  })
  try {
    return await Promise.race([promise, over])
  } finally {
    clearTimeout(timer)
  }
}
