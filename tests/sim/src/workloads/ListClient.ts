/**
 * The clients of the list-append workloads. They run the workload's random transactions, read snapshots and trigger
 * garbage collection. Some clients are killed in the middle of a commit. At the end, checkers/isolation.ts checks what
 * the clients have read.
 */
import type { KvError, Transaction, TransactionOptions, TxnClientService } from "@reefkv/client"
import type { Frame, Rng } from "@reefkv/sim"
import { Effect, Result } from "effect"
import { findAnomaly, type TransactionRecord } from "../checkers/isolation.ts"
import { whyLocked } from "../checkers/TransactionRecords.ts"
import type { Run } from "../Run.ts"
import { CommitCounts } from "./CommitCounts.ts"
import { timeoutsOf } from "./clientSettings.ts"
import { doClientsCollect } from "./collecting.ts"
import { Lists, type ListsOptions, type Reading } from "./Lists.ts"
import type { Acting } from "./load.ts"
import { TxnProcess } from "./TxnProcess.ts"
import type { TroubleOptions } from "./trouble.ts"

export const listSettings = { timeoutMs: 2_500, attemptTimeoutMs: 400 }
const lastReadMaxMs = 30_000
const splitsMax = 3
/** An `undetermined` error with this text makes no promise about the reads of other clients. See commitWindow.ts. */
const notFinal = "The scheduler has not confirmed"
/** With late requests, fewer clients are killed, because their locks would stop the rivals of a paused client. */
const deathsWhenLate = 0.003
/**
 * `snapshots` is the share of operations that only read. `replicaSnapshots` is the share of those reads that go to
 * replicas.
 */
const snapshots = 0.25
const replicaSnapshots = 0.5
/** The kinds of request after which a client may be killed. */
const lastRequests = ["KvPrewrite", "KvPrewrite", "KvCommit", "KvPessimisticLock", "KvBatchRollback"] as const
/**
 * `collections` is the share of operations that garbage-collect old versions. `historyMs` is the minimum age of the
 * deleted versions.
 */
const collections = 0.02
const historyMs = 1_500

export type Reader = Pick<Transaction, "get" | "batchGet" | "scan" | "reader">

export interface DrawnTransaction {
  readonly options?: TransactionOptions
  /** Draws the steps of one attempt. */
  readonly steps: (txn: Transaction, reading: Reading) => ReadonlyArray<Effect.Effect<unknown, KvError>>
}

/** What one client does with the lists. */
export interface ListOperations {
  readonly transaction: () => DrawnTransaction
  /** Draws one read of a snapshot. It may use `keys`. */
  readonly read: (from: Reader, reading: Reading, keys: ReadonlyArray<string>) => Effect.Effect<void, KvError>
}

export interface ListWorkload {
  /**
   * The share of transactions during which the client is killed. Its leftover locks then block other clients for
   * seconds.
   */
  readonly deaths: number
  /** Replaces the kinds of request after which a client may be killed. */
  readonly lastRequests?: ReadonlyArray<string>
  readonly onFrame?: (frame: Frame) => void
  /** Called when the cluster has started. */
  readonly lists: () => ListsOptions
  readonly operations: (lists: Lists, rng: Rng) => ListOperations
}

/** Starts the cluster, lets `disturb` run the clients, and checks what they have read. */
export const runListClients = (
  run: Run,
  workload: ListWorkload,
  disturb: (acting: NonNullable<TroubleOptions["acting"]>, lists: Lists) => void
): void => {
  run.start()
  const lists = new Lists(workload.lists())
  if (run.options.hasLateRequests === true) splitLists(run, lists)
  const clients: Array<ListClient> = []
  const commits = new CommitCounts(run)
  run.cluster.network.hand = (frame) => {
    const { answer, from, label, request } = frame
    workload.onFrame?.(frame)
    if (request !== undefined) commits.onRequest(from, label, request)
    if (answer !== undefined) commits.onAnswer(label, answer)
    clients.find((one) => one.isOn(from))?.onSend(label)
    return "pass"
  }
  const acting = (i: number): ListClient => {
    const client = new ListClient(run, lists, workload, `c${i}`)
    clients.push(client)
    return client
  }
  disturb(acting, lists)
  run.nemesis.calm()
  const busy = () => (clients.every(({ isIdle }) => isIdle) ? undefined : "an operation has not ended")
  run.until("all clients are idle", busy, 2 * timeoutsOf(run.options, listSettings).timeoutMs)
  const last = new ListClient(run, lists, workload, "last")
  run.wait("all lists are read", (done: (read: boolean) => void) => last.readAll(done), lastReadMaxMs)
  const history = lists.history()
  for (const [outcome, records] of Map.groupBy(history, (one) => one.outcome)) {
    run.world.log(`${records.length} transactions: ${outcome}`)
  }
  const anomaly = findAnomaly(history, lists.options.isolation)
  if (anomaly !== undefined) run.world.fail(`${anomaly.name}: ${anomaly.story}`)
  if (run.options.hasLateRequests !== true) return
  // A late request can leave a pessimistic lock behind, and only writers clean up such locks. So write to every list,
  // and check that this write succeeds and that no lock remains.
  run.untilRequestsEnd()
  run.wait("all lists are written", (done: (deleted: boolean) => void) => last.deleteAll(done), lastReadMaxMs)
  run.until("no lock is left", () => whyLocked(run.cluster, lists.keys), lastReadMaxMs)
}

/** Splits the lists into several regions, because regions do not grow large enough to split in a calm run. */
const splitLists = (run: Run, lists: Lists): void => {
  const keys = Array.from({ length: run.rng.below(splitsMax + 1) }, () => lists.splitKey(run.rng))
  if (keys.length > 0) run.cluster.scheduler.ask((scheduler) => scheduler.splitRegions(keys))
}

class ListClient implements Acting {
  private readonly run: Run
  private readonly lists: Lists
  private readonly process: TxnProcess
  private readonly rng: Rng
  private readonly operations: ListOperations
  private readonly deaths: number
  private readonly lastRequests: ReadonlyArray<string>
  /** If set, the client is killed after it has sent its next request of this kind. */
  private lastRequest: string | undefined
  /** Ends the operation of a client that is killed; undefined between operations. */
  private onKilled: (() => void) | undefined

  constructor(run: Run, lists: Lists, workload: ListWorkload, name: string) {
    this.run = run
    this.lists = lists
    this.process = new TxnProcess(run.cluster, `client ${name}`, timeoutsOf(run.options, listSettings))
    this.rng = run.world.rng(`append ${name}`)
    this.deaths = run.options.hasLateRequests === true ? deathsWhenLate : workload.deaths
    this.lastRequests = workload.lastRequests ?? lastRequests
    this.operations = workload.operations(lists, this.rng)
  }

  isOn(host: unknown): boolean {
    return this.process.host === host
  }

  get isIdle(): boolean {
    return this.onKilled === undefined
  }

  act(next: () => void): void {
    const { rng } = this
    const done = (): void => {
      this.onKilled = undefined
      next()
    }
    if (rng.chance(collections) && doClientsCollect(this.run.options)) {
      this.onKilled = done
      this.process.run("garbage collection", (client) => client.collectGarbage({ historyMs }), done)
    } else if (rng.chance(snapshots)) this.readSnapshot(done)
    else this.transact(done)
  }

  /**
   * Called for each request that the client sends. If the request is of the kind `lastRequest`, kills the client
   * shortly afterwards.
   */
  onSend(label: string): void {
    if (this.lastRequest === undefined || !label.endsWith(this.lastRequest)) return
    this.lastRequest = undefined
    const { latencyMaxMs } = this.run.options.network
    this.run.world.after(this.rng.double() * 4 * latencyMaxMs, this.run.cluster.clients, () => {
      this.process.kill()
      this.run.count("killedClients")
      this.onKilled?.()
    })
  }

  private transact(done: () => void): void {
    const { lists, rng } = this
    const { options, steps } = this.operations.transaction()
    let reading = lists.begin(this.process.host.name)
    let isFirst = true
    const body = (txn: Transaction): Effect.Effect<void, KvError> =>
      Effect.suspend(() => {
        // The client retries the body only if the previous attempt has written nothing, so that attempt has failed.
        if (!isFirst) {
          reading.end("failed")
          reading = lists.begin(this.process.host.name)
        }
        isFirst = false
        return Effect.forEach(steps(txn, reading), (step) => step, { discard: true })
      })
    const over = (outcome: TransactionRecord["outcome"]): void => {
      this.lastRequest = undefined
      reading.end(outcome)
      done()
    }
    this.onKilled = () => over("unknown")
    if (rng.chance(this.deaths)) this.lastRequest = rng.pick(this.lastRequests)
    this.process.run(
      "a transaction",
      (client) => client.transaction(body, options),
      (result) => {
        if (Result.isSuccess(result)) over("committed")
        else if (!this.isUnknown(result.failure)) over("failed")
        else over(result.failure.message.includes(notFinal) ? "unknown" : "undetermined")
      }
    )
  }

  private readSnapshot(done: () => void): void {
    const { lists, rng } = this
    const fromReplicas = rng.chance(replicaSnapshots)
    const reading = lists.begin(this.process.host.name)
    const reads = Array.from({ length: rng.between(1, 3) }, () => [lists.someKey(rng), lists.someKey(rng)])
    const over = (outcome: "committed" | "failed"): void => {
      reading.end(outcome)
      done()
    }
    this.onKilled = () => over("failed")
    this.process.run(
      "a snapshot",
      (client) => {
        const snapshot = client.snapshot({ fromReplicas })
        return Effect.forEach(reads, (keys) => this.operations.read(snapshot, reading, keys), { discard: true })
      },
      (result) => {
        if (Result.isFailure(result)) this.isUnknown(result.failure)
        over(Result.isSuccess(result) ? "committed" : "failed")
      }
    )
  }

  /** Reads all lists, and retries until the read succeeds. The locks of killed clients may have to expire first. */
  readAll(done: (read: boolean) => void): void {
    const reading = this.lists.begin(this.process.host.name)
    const readAll = (client: TxnClientService) => reading.scan(client.snapshot(), false)
    this.process.run("the last read", readAll, (result) => {
      reading.end(Result.isSuccess(result) ? "committed" : "failed")
      if (Result.isSuccess(result)) done(true)
      else this.readAll(done)
    })
  }

  /** Deletes all lists, and retries until the transaction commits. */
  deleteAll(done: (deleted: boolean) => void): void {
    const body = (txn: Transaction) =>
      Effect.sync(() => {
        for (const key of this.lists.keys) txn.delete(key)
      })
    this.process.run(
      "the last write",
      (client) => client.transaction(body),
      (result) => {
        if (Result.isSuccess(result)) return done(true)
        this.isUnknown(result.failure)
        this.deleteAll(done)
      }
    )
  }

  /**
   * Returns true if the error leaves the transaction's outcome unknown. Fails the run for errors that no fault
   * explains.
   */
  private isUnknown({ code, message, reason }: KvError): boolean {
    const { world } = this.run
    world.log(`${this.process.host.name}: ${message}`)
    const isTooOld = code === "history-collected"
    if ((reason === "refused" && !isTooOld) || reason === "invalid-argument") {
      world.fail(`${this.process.host.name}: a transaction failed: ${message}`)
    }
    return reason === "undetermined"
  }
}
