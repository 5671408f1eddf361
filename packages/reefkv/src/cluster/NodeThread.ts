/**
 * Starts and stops the worker thread of a node, from the application's thread.
 *
 * States: starting → serves → replicated. `stop` or a failure leads from any state to ended.
 */

import { existsSync } from "node:fs"
import type { Worker } from "node:worker_threads"
import { startThread } from "@reefkv/base"
import type { KvError, OnEvent } from "@reefkv/database"
import { errorIn } from "@reefkv/database"
import { isEngineKind } from "@reefkv/engine"
import { batchSize } from "@reefkv/wire"
import { answerFor, withoutFunction } from "./credentialCalls.ts"
import type { FromNode, NodeStart, ToNode } from "./messages.ts"

/** Where the thread's entry is in the package, and in the sources. */
const programs = ["./nodeWorker.js", "../nodeWorker.ts"]
/**
 * How much longer than the store's graceful-shutdown timeout a stop may take. After that the thread is terminated, as
 * in a crash.
 */
const stopMarginMs = 60_000
const timerMsMax = 2 ** 31 - 1

const findProgram = (): URL => {
  const base: unknown = import.meta.url
  const found = programs.map((name) => URL.parse(name, String(base))).find((url) => url !== null && existsSync(url))
  if (found) return found
  const problem = `a node runs in a thread, whose program nodeWorker.js is not beside ${base}: keep the package reefkv out of the bundle, as an external (in Next.js: serverExternalPackages: ["reefkv"])`
  throw errorIn("open", problem, "refused")
}

interface ThreadOptions {
  readonly listeners: Iterable<{ readonly onEvent: OnEvent }>
  /** Whether the thread keeps the process alive, as a listening server does. */
  readonly keepsProcess: boolean
}

/**
 * The usual size of the garbage collector's young generation. A node with little memory gets a fraction of it. That
 * only makes collections more frequent; reaching this limit does not end the thread.
 */
const usualYoungMb = 96
const limitsOf = ({ plan }: NodeStart) =>
  plan.batchShare < 1 ? { maxYoungGenerationSizeMb: batchSize(plan, usualYoungMb) } : {}

export class NodeThread {
  /** Resolves with the addresses of the schedulers. */
  readonly serves: Promise<ReadonlyArray<string>>
  /** Resolves when the cluster can rely on the node, with the replicas that other nodes still lack, if any. */
  readonly replicated: Promise<string | undefined>
  /** Resolves when the thread has exited, with its failure if it had one. */
  readonly ended: Promise<KvError | undefined>
  /** What the node's start is waiting for, as last reported. */
  waitsFor = "the node is starting"
  /** The number of steps that the upgrade of the node's files has made. */
  upgradeSteps = 0
  /** True if the thread has ended or is about to end. */
  isEnding = false
  private readonly worker: Worker
  private gracefulShutdownMs = 0

  constructor(start: NodeStart, { keepsProcess, listeners }: ThreadOptions) {
    const { flags } = start
    const where = `the node ${flags["node.host"]} in ${flags["node.data-dir"]}`
    const serves = Promise.withResolvers<ReadonlyArray<string>>()
    const replicated = Promise.withResolvers<string | undefined>()
    const ended = Promise.withResolvers<KvError | undefined>()
    this.serves = serves.promise
    this.replicated = replicated.promise
    this.ended = ended.promise
    let failure: KvError | undefined
    let hasReported = false
    let hasExited = false
    this.worker = startThread(findProgram(), {
      workerData: withoutFunction(start),
      runsApplicationCode: !isEngineKind(flags["storage.engine"] ?? "sqlite"),
      resourceLimits: limitsOf(start)
    })
    const onExit = (): void => {
      hasExited = true
      this.isEnding = true
      ended.resolve(hasReported ? failure : (failure ?? errorIn(where, "its thread was ended", "unavailable")))
    }
    const end = (): void => {
      hasExited = true
      this.isEnding = true
      // Terminate the thread, because idle connections would keep it alive.
      this.worker.terminate().then(onExit, onExit)
    }
    this.worker.on("message", (message: FromNode) => {
      if (message.type === "waits") this.waitsFor = message.reason
      else if (message.type === "configured") this.gracefulShutdownMs = message.gracefulShutdownMs
      else if (message.type === "serves") serves.resolve(message.endpoints)
      else if (message.type === "replicated") replicated.resolve(message.lacks)
      else if (message.type === "upgrades") {
        this.upgradeSteps++
        const event = { type: "upgrade-progress", message: message.message, percent: message.percent } as const
        if (message.isDue) for (const { onEvent } of listeners) onEvent(event)
      } else if (message.type === "log") {
        for (const { onEvent } of listeners) onEvent({ ...message, type: "node-log" })
      } else if (message.type === "credentials") {
        void answerFor(start, message.call).then(
          (answer) => hasExited || this.worker.postMessage(answer satisfies ToNode)
        )
      } else if (message.type === "ended") {
        hasReported = true
        failure =
          message.failure && errorIn(where, message.failure.message, message.failure.reason, message.failure.code)
        end()
      } else {
        for (const { onEvent } of listeners) onEvent(message)
      }
    })
    this.worker.on("error", (cause) => {
      failure ??= Object.assign(errorIn(where, `its thread has failed: ${cause}`, "unavailable"), { cause })
      end()
    })
    this.worker.on("exit", onExit)
    if (!keepsProcess) this.worker.unref()
  }

  /** Stops the node gracefully: it transfers its leaderships and closes its files. */
  stop(): Promise<KvError | undefined> {
    if (!this.isEnding) {
      this.isEnding = true
      this.worker.postMessage("stop" satisfies ToNode)
      const stopTimeoutMs = Math.min(this.gracefulShutdownMs + stopMarginMs, timerMsMax)
      const timer = setTimeout(() => void this.worker.terminate(), stopTimeoutMs)
      void this.ended.then(() => clearTimeout(timer))
    }
    return this.ended
  }
}
