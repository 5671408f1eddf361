/**
 * Manages the worker thread for one file, and tracks its pending requests. The thread starts at the first request. If
 * the thread cannot start or exits, the pending requests and all later requests run on the calling thread, and the
 * store gets a warning. A shortage of file descriptors only postpones the start.
 */
import { existsSync } from "node:fs"
import type { Worker } from "node:worker_threads"
import { canStartThread, startThread } from "@reefkv/base"
import type { Database } from "better-sqlite3"
import { defaults } from "../contract/options.ts"
import { FileServant, type Work, type WorkerAnswer, type WorkerFile, type WorkerRequest } from "./workerProtocol.ts"

/**
 * Possible paths of the worker's program, relative to this file: below the common folder of all entries in an
 * executable built by `bun build --compile`, beside it in a bundle, or above it in the source tree.
 */
const programs = [
  "./packages/engine-sqlite/src/checkpointWorker.js",
  "./src/checkpointWorker.js",
  "./checkpointWorker.js",
  "../checkpointWorker.ts"
]
const findProgram = (): URL | undefined =>
  programs.map((name) => new URL(name, import.meta.url)).find((url) => existsSync(url))

/**
 * Limits the young generation of the worker's heap, which V8 would otherwise let grow as large as the main thread's. A
 * small size is enough, because the worker retains no objects between requests. The limit applies to this thread alone,
 * and reaching it only triggers a garbage collection.
 */
const resourceLimitsOf = ({ cacheBytes }: Pick<WorkerFile, "cacheBytes">) => ({
  maxYoungGenerationSizeMb: cacheBytes < defaults.workerCacheBytes / 2 ? 3 : 6
})

type Done = (answer: WorkerAnswer) => void

export class FileWorker {
  private readonly file: WorkerFile
  private readonly here: FileServant
  private readonly beforeHere: () => void
  private readonly warn: ((message: string) => void) | undefined
  private worker: Worker | undefined
  /** True once the thread has been asked to end. */
  private isClosing = false
  private enabled: boolean
  private nextId = 1
  /**
   * The value of `nextId` when a shortage of file descriptors last postponed the thread's start, or 0. The start is
   * retried at most once per request.
   */
  private triedAt = 0
  /**
   * The value of `here.isPinned` right after the last request that ran on the calling thread. It is cached because at
   * other times an open transaction on the shared connection may belong to a reader.
   */
  private isPinned = false
  private readonly underWay = new Map<number, { readonly request: WorkerRequest; readonly done: Done }>()

  /**
   * `db` is the caller's connection, which serves the requests that run on the calling thread. `beforeHere` is called
   * before each such request, and must end any open read transaction on `db`.
   */
  constructor(
    path: string,
    db: Database,
    enabled: boolean,
    beforeHere: () => void = () => undefined,
    cacheBytes = defaults.workerCacheBytes,
    warn?: (message: string) => void
  ) {
    this.warn = warn
    this.file = { path, cacheBytes }
    this.beforeHere = beforeHere
    this.here = new FileServant(db, path)
    this.enabled = enabled
  }

  /** False while requests run on the calling thread. */
  get threaded(): boolean {
    return this.enabled && this.triedAt === 0
  }
  get hasThread(): boolean {
    return this.worker !== undefined
  }
  get busy(): boolean {
    return this.underWay.size > 0
  }

  /** Calls `done` once: later, or before `request` returns if there is no thread. */
  request(work: Work, done: Done): void {
    const request = { ...work, id: this.nextId++ }
    const worker = this.start()
    if (worker === undefined) {
      done(this.answerHere(request))
      return
    }
    this.underWay.set(request.id, { request, done })
    // Keep the process alive for work that a caller may wait for, but not for a checkpoint.
    if (work.type !== "checkpoint") worker.ref()
    worker.postMessage(request)
  }

  /** Like `request`, but runs the work on the calling thread if no worker thread exists yet. Use it for short work. */
  requestWithoutStart(work: Work, done: Done): void {
    if (this.hasThread) this.request(work, done)
    else done(this.answerHere({ ...work, id: this.nextId++ }))
  }

  /** Starts the thread, if there is none, because requests will follow soon. */
  prepare(): void {
    this.start()
  }

  /**
   * Prevents the thread from being started, if it is not running yet. Later requests then run on the calling thread.
   * Starting a thread takes longer than writing a small memtable.
   */
  startNoThread(): void {
    if (this.worker === undefined) this.enabled = false
  }

  /** Ends the thread after its unanswered requests. Calls `done` once its connection is closed. */
  close(done: () => void): void {
    const worker = this.worker
    this.here.close()
    if (worker === undefined) {
      done()
      return
    }
    this.isClosing = true
    const request = { type: "close", id: this.nextId++ } as const
    this.underWay.set(request.id, { request, done })
    worker.ref()
    worker.postMessage(request)
  }

  private start(): Worker | undefined {
    if (!this.enabled || this.hasThread || this.isPinned || this.triedAt === this.nextId) return this.worker
    if (!canStartThread()) {
      this.triedAt = this.nextId
      return undefined
    }
    const program = findProgram()
    if (program === undefined) {
      this.giveUp("its program checkpointWorker.js is missing")
      return undefined
    }
    try {
      // Close what the calling thread has open: the worker opens the draft file of a shrink itself, and may delete
      // it.
      if (this.triedAt > 0) this.here.close()
      this.triedAt = 0
      const worker = startThread(program, { workerData: this.file, resourceLimits: resourceLimitsOf(this.file) })
      worker.on("message", (answer: WorkerAnswer) => this.onAnswer(answer))
      worker.on("error", (error) => this.onLost(worker, error))
      worker.on("exit", (code) => this.onLost(worker, `exit code ${code}`))
      // The thread must not keep the process alive if the store is not closed.
      worker.unref()
      this.worker = worker
    } catch (error) {
      this.giveUp(error)
    }
    return this.worker
  }

  private onAnswer(answer: WorkerAnswer): void {
    const waiting = this.underWay.get(answer.id)
    this.underWay.delete(answer.id)
    if (this.underWay.size === 0) this.worker?.unref()
    waiting?.done(answer)
  }

  private giveUp(why: unknown): void {
    this.enabled = false
    if (this.isClosing) return
    this.warn?.(`the storage thread of ${this.file.path} does not run, so its work blocks the event loop: ${why}`)
  }

  private onLost(worker: Worker, why: unknown): void {
    if (this.worker !== worker) return
    this.worker = undefined
    this.giveUp(why)
    const all = [...this.underWay.values()]
    this.underWay.clear()
    const left = all.filter(({ request }) => ["write", "commit", "close"].includes(request.type))
    // Answer the other requests first. Their callers may read, which they cannot while a flush has its transaction open.
    for (const one of all) if (!left.includes(one)) one.done(this.answerHere(one.request))
    // Run all remaining requests before delivering the first answer, which may cause new requests.
    const answers = left.map(({ request }) => this.answerHere(request))
    for (const [i, { done }] of left.entries()) done(answers[i]!)
  }

  private answerHere(request: WorkerRequest): WorkerAnswer {
    this.beforeHere()
    const answer = this.here.answer(request)
    this.isPinned = this.here.isPinned
    return answer
  }
}
