/** Runs the scheduler and the stores as processes of their own; SIGTERM stops them. */
import { fileURLToPath } from "node:url"
import { loadEngine, localGroup, StartError } from "@reefkv/node"
import { Deferred, Effect, Stream } from "effect"
import { ChildProcess, type ChildProcessSpawner } from "effect/process"
import { type ClusterOptions, playgroundSchedulerSettings, playgroundSettings } from "./Cluster.ts"

/** The start fails if the process has not printed its address after this time. */
const startTimeoutMs = 15_000
/** SIGKILL follows SIGTERM after this time. */
const stopTimeoutMs = 10_000
/** The last lines of output are kept, for the error text of a process that fails. */
const linesKept = 20

const mainOf = (app: string): string => fileURLToPath(new URL(`../../${app}/src/main.ts`, import.meta.url))

/** Returns their addresses. */
const startSchedulers = Effect.fnUntraced(function* (options: ClusterOptions) {
  const alone = { "server.addr": `127.0.0.1:${options.port}`, "storage.data-dir": `${options.directory}/scheduler` }
  const all: ReadonlyArray<{ readonly name: string; readonly flags: Readonly<Record<string, string>> }> =
    options.schedulers === 1
      ? [{ name: "scheduler", flags: alone }]
      : yield* localGroup({ ...options, host: "127.0.0.1" })
  const common = { ...playgroundSchedulerSettings(options), "storage.engine": options.engine }
  return yield* Effect.forEach(
    all,
    ({ flags, name }) =>
      Effect.flatMap(start(options, "scheduler", name, { ...common, ...flags }), ({ announcement }) =>
        matchOf(announcement, /listening on (\S+)/)
      ),
    { concurrency: "unbounded" }
  )
})

export const startProcesses = Effect.fnUntraced(function* (options: ClusterOptions) {
  const endpoints = yield* startSchedulers(options)
  const startStore = (number: number) =>
    start(options, "store", `store-${number}`, {
      ...playgroundSettings(options),
      "server.addr": "127.0.0.1:0",
      "server.status-addr": "127.0.0.1:0",
      "pd.endpoints": endpoints.join(),
      "storage.engine": options.engine,
      "storage.data-dir": `${options.directory}/store-${number}`
    })
  yield* startStore(1)
  const startRest = Effect.forEach(
    Array.from({ length: options.stores - 1 }, (_, i) => i + 2),
    startStore,
    { concurrency: "unbounded", discard: true }
  )
  return { schedulerAddress: endpoints[0]!, endpoints, startRest }
})

const start = Effect.fnUntraced(function* (
  options: ClusterOptions,
  app: string,
  name: string,
  flags: Readonly<Record<string, string>>
) {
  // A server refuses a data directory if its engine keeps no files.
  const { durable } = yield* loadEngine(options.engine)
  const used = Object.entries(flags).filter(([key]) => durable || key !== "storage.data-dir")
  const child = yield* ChildProcess.make(
    process.execPath,
    [mainOf(app), ...used.flatMap(([key, value]) => [`--${key}`, value])],
    { stdin: "ignore", killSignal: "SIGTERM", forceKillAfter: stopTimeoutMs }
  ).pipe(Effect.mapError((error) => new StartError({ message: `${name}: ${error.message}` })))
  const said: Array<string> = []
  const announced = yield* Deferred.make<string, StartError>()
  const failed = (why: string) => new StartError({ message: `${name} ${why}: ${said.join(" / ")}` })
  const tellEnd = (how: string): void => {
    options.onLine(`${name} (pid ${child.pid}) ended with ${how}`)
    // A start that fails has its own error, and a process that a signal ends prints none.
    if (!Deferred.isDoneUnsafe(announced) || !/^exit code [1-9]/.test(how)) return
    const errorAt = Math.max(
      0,
      said.findLastIndex((line) => /^\w*error: /i.test(line))
    )
    options.onStopped(
      `${name} has stopped: ${said
        .slice(errorAt)
        .join(" / ")
        .replace(/^error: /, "")}`
    )
  }
  yield* Effect.forkScoped(
    child.all.pipe(
      Stream.decodeText(),
      Stream.splitLines,
      Stream.runForEach((line) => {
        if (said.push(line) > linesKept) said.shift()
        options.onLine(`${name} (pid ${child.pid}): ${line}`)
        // Since release 0.1, this line is how a supervisor learns the port that the system has chosen.
        return line.includes("listening on") ? Deferred.succeed(announced, line) : Effect.void
      }),
      Effect.andThen(howEnded(child)),
      Effect.tap((how) => Effect.sync(() => tellEnd(how))),
      Effect.ensuring(Effect.suspend(() => Deferred.fail(announced, failed("ended before it was ready"))))
    )
  )
  const announcement = yield* Effect.timeoutOrElse(Deferred.await(announced), {
    duration: startTimeoutMs,
    orElse: () => Effect.fail(failed("was not ready in time"))
  })
  return { announcement }
})

/** The exit code or the signal that ended the process. */
const howEnded = (child: ChildProcessSpawner.ChildProcessHandle): Effect.Effect<string> =>
  child.exitCode.pipe(
    Effect.map((code) => `exit code ${code}`),
    Effect.catch((error) => Effect.succeed(/SIG[A-Z0-9]+/.exec(String(error.reason.cause))?.[0] ?? error.message))
  )

const matchOf = (text: string, pattern: RegExp): Effect.Effect<string, StartError> => {
  const found = pattern.exec(text)?.[1]
  return found === undefined
    ? Effect.fail(new StartError({ message: `unexpected announcement: ${text}` }))
    : Effect.succeed(found)
}
