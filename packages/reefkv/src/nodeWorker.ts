/**
 * The program of the node's thread. It is an entry point of the package, and shares its bundled chunks with the command
 * `reefkv`.
 */
import { parentPort, workerData } from "node:worker_threads"
import { codeOf, KvError, type KvErrorReason } from "@reefkv/database"
import type { UpgradeProgress } from "@reefkv/embedded"
import { withFinalAdvice } from "@reefkv/engine"
import {
  BackupSecrets,
  decodeNodeFlags,
  explainingVanished,
  layerLogTo,
  makeNodeStatus,
  startNodeWith,
  type Watch,
  watchReplication
} from "@reefkv/node"
import { clusterRefusalIn } from "@reefkv/wire"
import { Cause, Effect, Exit, Predicate, References } from "effect"
import { dashboardFiles } from "./cli/dashboardFiles.ts"
import { withFunction } from "./cluster/credentialCalls.ts"
import type { FromNode, NodeStart, ToNode } from "./cluster/messages.ts"

if (parentPort === null) throw new Error("nodeWorker runs as a thread of `open` only")
const port = parentPort
const send = (message: FromNode): void => port.postMessage(message)

const askEveryMs = 50
/**
 * The slower polling interval for the node's status. It is used while the node starts, or once the replicas take long,
 * when the status mainly serves to explain the wait.
 */
const explainEveryMs = 500
const quickAsks = 40
/**
 * The most log lines per second that are sent to the application's thread, because messages queue up while that thread
 * is busy. Further lines are dropped and counted.
 */
const linesPerSecondMax = 100

const makeLogSender = () => {
  let second = 0
  let lines = 0
  return (level: Extract<FromNode, { type: "log" }>["level"], message: string): void => {
    const now = Math.floor(performance.now() / 1_000)
    if (now !== second) {
      const lost = lines - linesPerSecondMax
      if (lost > 0) send({ type: "log", level: "warning", message: `${lost} lines of the log were left out` })
      second = now
      lines = 0
    }
    if (++lines <= linesPerSecondMax) send({ type: "log", level, message })
  }
}

const run = Effect.fnUntraced(function* ({ backupSecrets, flags }: NodeStart) {
  const values = yield* decodeNodeFlags(flags)
  send({ type: "configured", gracefulShutdownMs: values.server.gracefulShutdownTimeoutMs })
  const serve = Effect.fnUntraced(function* (watch: Watch) {
    const status = yield* makeNodeStatus(values)
    let upgrade: UpgradeProgress | undefined
    const onUpgrade = (progress: UpgradeProgress) =>
      Effect.sync(() => {
        upgrade = progress.percent === 100 ? undefined : progress
        send({ type: "upgrades", ...progress })
      })
    const explain = Effect.map(status, ({ waitsFor = "the node's store is starting" }) =>
      send({ type: "waits", reason: upgrade?.message ?? waitsFor })
    )
    const node = yield* Effect.raceFirst(
      startNodeWith(values, dashboardFiles(), undefined, onUpgrade),
      Effect.forever(Effect.delay(explain, explainEveryMs))
    )
    yield* watch
    yield* watchReplication(values, node.address, send)
    const report = Effect.gen(function* () {
      for (let asks = 0, isServing = false; ; asks++) {
        const { failure: ofRestore, lacks, ...cluster } = yield* status
        const withheld = node.store.whyWithheld()
        const refusal = clusterRefusalIn(withheld ?? "")
        const failure = refusal === undefined ? ofRestore : withheld
        const serves = cluster.serves && withheld === undefined
        if (failure !== undefined && !isServing) {
          // Delay the failure, because the other nodes must learn its cause too, and this node may be their leader.
          return yield* Effect.delay(
            Effect.fail(new KvError({ reason: "refused", message: failure, ...refusal })),
            4 * explainEveryMs
          )
        }
        if (serves && !isServing) send({ type: "serves", endpoints: node.endpoints })
        isServing ||= serves
        const waitsFor = cluster.waitsFor ?? withheld ?? (yield* node.whyBehind)
        if (waitsFor === undefined) return send({ type: "replicated", lacks })
        send({ type: "waits", reason: waitsFor })
        yield* Effect.sleep(asks < quickAsks ? askEveryMs : explainEveryMs)
      }
    })
    return yield* Effect.raceFirst(node.failed, Effect.andThen(report, Effect.never))
  }, Effect.scoped)
  return yield* explainingVanished(values.node.dataDir, serve, ["scheduler", "store"]).pipe(
    Effect.provideService(BackupSecrets, backupSecrets),
    Effect.provide(layerLogTo(values.log.level, makeLogSender()))
  )
})

const reasonOf = (error: unknown): KvErrorReason => {
  if (Predicate.isTagged(error, "ConfigProblems") || Predicate.isTagged(error, "StoreConfigError")) {
    return "invalid-argument"
  }
  // A port or a directory that is in use counts as `unavailable`, because the other process may release it.
  const reason = Predicate.hasProperty(error, "reason") ? error.reason : undefined
  return reason === "in-use" || reason === "locked" || reason === "unavailable" ? "unavailable" : "refused"
}

const messageOf = (error: unknown): string => {
  if (Predicate.hasProperty(error, "problems") && Array.isArray(error.problems)) return error.problems.join("; ")
  return Predicate.hasProperty(error, "message") ? String(error.message) : String(error)
}

const fiber = Effect.runFork(
  run(withFunction(workerData, port)).pipe(Effect.provideService(References.LogToStderr, true))
)
port.on("message", (message: ToNode) => {
  if (message === "stop") fiber.interruptUnsafe()
})
fiber.addObserver((exit) => {
  if (Exit.isSuccess(exit) || Cause.hasInterruptsOnly(exit.cause)) return send({ type: "ended" })
  const error = Cause.squash(exit.cause)
  const isExpected =
    Cause.hasFails(exit.cause) || ["EngineError", "KvError"].some((tag) => Predicate.isTagged(error, tag))
  const message = isExpected ? withFinalAdvice(messageOf(error), error) : Cause.pretty(exit.cause)
  send({ type: "ended", failure: { reason: reasonOf(error), code: codeOf(error), message } })
})
