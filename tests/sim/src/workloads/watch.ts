/**
 * Clients watch ranges of keys while other clients write the keys in transactions, regions split, leaders move, and
 * stores and clients are killed. At the end the stores still have every version, so their data shows what each watch
 * must have returned: every change once, in the order of the commit timestamps. A client that was killed resumes at the
 * revision of the last change it received.
 */

import type { Change, KvError, Transaction } from "@reefkv/client"
import { Rng } from "@reefkv/sim"
import { compareBytes, EMPTY, printable, TIMESTAMP_MAX } from "@reefkv/wire"
import { Effect, Result, Stream } from "effect"
import { type Commit, commitsOf } from "../checkers/commits.ts"
import type { Run } from "../Run.ts"
import type { Workload } from "../Workload.ts"
import type { Acting } from "./load.ts"
import { drawOptions, type RunOptions } from "./options.ts"
import { whyNotSettled } from "./settled.ts"
import { TxnProcess } from "./TxnProcess.ts"
import { trouble } from "./trouble.ts"
import { WatchStarts } from "./watchStarts.ts"

const settings = { timeoutMs: 2_500, attemptTimeoutMs: 400 }
const watchers = 4
/** Every watch must have received all changes within this time after the last fault. */
const lastChangesMaxMs = 30_000
/** The share of writes during which the client is killed and leaves its locks behind. */
const deaths = 0.05
const keysAtOnceMax = 4
/** This value is too long to be stored inside a lock record. */
/** A wide value and a long one. */
const paddings = ["x".repeat(300), "x".repeat(2_050)] as const
const longValues = 0.1
/** Average interval at which a watching client is killed. */
const watcherLifeMs = 1_500
/** Few rounds of WatchStarts finish during faults, so WatchStarts runs for this time before the faults begin. */
const calmStartsMs = 1_000

const draw = (seed: number): RunOptions => {
  const drawn = drawOptions(seed)
  const rng = new Rng(`watch options ${seed}`)
  return {
    ...drawn,
    stores: rng.pick([3, 3, 4]),
    clients: rng.pick([2, 4]),
    keys: rng.pick([6, 12, 24]),
    troubleMs: rng.pick([3_000, 6_000]),
    thinkMs: rng.pick([5, 20, 60]),
    adminEveryMs: rng.pick([100, 300]),
    faultEveryMs: rng.pick([200, 500]),
    // Leave out admin splits, because they use raw keys, which are not valid boundaries for transactional keys. The
    // stores still split regions by size.
    admin: drawn.admin.filter(([name]) => name !== "split" && name !== "splitAtStore"),
    apiVersion: "V1"
  }
}

export const watch: Workload = {
  name: "watch",
  what: "clients that watch transactional data, compared with all versions in the stores",
  options: draw,
  play: (run) => {
    run.start()
    const watching = Array.from({ length: watchers }, (_, i) => new WatchingClient(run, `w${i + 1}`))
    for (const one of watching) one.start()
    const starts = new WatchStarts(run)
    starts.startOnCluster(settings)
    run.forMs(calmStartsMs)
    const writers: Array<Writer> = []
    trouble(run, {
      acting: (i) => {
        const writer = new Writer(run, `c${i}`)
        writers.push(writer)
        return writer
      }
    })
    for (const one of watching) one.stopDying()
    starts.end()
    run.nemesis.calm()
    const busy = () => ([starts, ...writers].every(({ isIdle }) => isIdle) ? undefined : "a transaction has not ended")
    run.until("all writers are idle", busy, 2 * settings.timeoutMs)
    starts.kill()
    // Reading all keys resolves the locks of clients that were killed.
    run.wait(
      "all keys are read",
      (done: (read: true) => void) => new Writer(run, "last").readAll(done),
      lastChangesMaxMs
    )
    // Wait until every region has a leader before the commits are read from the stores.
    run.until("the cluster is at rest", () => whyNotSettled(run.cluster), run.options.settleMs)
    const commits = commitsOf(run.cluster.stores)
    run.world.log(`${commits.length} changes were committed`)
    run.until(
      "each watch has all changes",
      () => watching.map((one) => one.missing(commits)).find((why) => why !== undefined),
      lastChangesMaxMs
    )
    for (const one of watching) one.stop()
  }
}

const keyOf = (number: number): string => `key/${String(number).padStart(3, "0")}`

export class Writer implements Acting {
  isIdle = true
  private readonly run: Run
  private readonly process: TxnProcess
  private readonly rng: Rng
  private written = 0

  constructor(run: Run, name: string) {
    this.run = run
    this.process = new TxnProcess(run.cluster, `client ${name}`, settings)
    this.rng = run.world.rng(`watch ${name}`)
  }

  act(next: () => void): void {
    const { rng, run } = this
    let isOver = false
    const done = (): void => {
      if (isOver) return
      isOver = true
      this.isIdle = true
      next()
    }
    this.isIdle = false
    const keys = Array.from({ length: rng.between(1, keysAtOnceMax) }, () => keyOf(rng.below(run.options.keys)))
    const body = (txn: Transaction): Effect.Effect<void, KvError> =>
      Effect.gen({ self: this }, function* () {
        if (rng.chance(0.2)) yield* txn.lock([keyOf(rng.below(run.options.keys))])
        for (const key of keys) {
          if (rng.chance(0.2)) txn.delete(key)
          else
            txn.put(
              key,
              `${this.process.host.name} ${++this.written}${rng.chance(longValues) ? paddings[this.written % 2] : ""}`
            )
        }
      })
    this.process.run("a transaction", (client) => client.transaction(body), done)
    if (!rng.chance(deaths)) return
    run.world.after(rng.double() * 8 * run.options.network.latencyMaxMs, run.cluster.clients, () => {
      if (isOver) return
      this.process.kill()
      done()
    })
  }

  readAll(done: (read: true) => void): void {
    this.process.run(
      "read all keys",
      (client) => Stream.runDrain(client.snapshot().scan()),
      (result) => (Result.isSuccess(result) ? done(true) : this.readAll(done))
    )
  }
}

/** The changes that a watching client received between one start and the next restart. */
interface Life {
  readonly since: bigint
  readonly changes: Array<Change>
}

class WatchingClient {
  private readonly run: Run
  private readonly process: TxnProcess
  private readonly rng: Rng
  private readonly range: { readonly start: string; readonly end: string }
  private readonly isSlow: boolean
  private readonly lives: Array<Life> = []
  private isDying = true
  private isStopped = false

  constructor(run: Run, name: string) {
    this.run = run
    this.rng = run.world.rng(`watch ${name}`)
    // The limit can be so small that the watch of a slow reader often overflows and has to start again.
    const watchBytesMax = this.rng.pick([1_000, 100_000])
    this.process = new TxnProcess(run.cluster, `client ${name}`, { ...settings, watchBytesMax }, this.rng.chance(0.3))
    this.isSlow = this.rng.chance(0.3)
    const { keys } = run.options
    const [a, b] = [this.rng.below(keys), this.rng.below(keys)]
    const isWhole = this.rng.chance(0.4)
    this.range = isWhole ? { start: "", end: "" } : { start: keyOf(Math.min(a, b)), end: keyOf(Math.max(a, b) + 1) }
  }

  /** Starts the watch after the last change received so far. The first start uses revision 0. */
  start(): void {
    const { range, rng, run } = this
    const last = this.lives.at(-1)
    const life: Life = { since: last === undefined ? 0n : (last.changes.at(-1)?.revision ?? last.since), changes: [] }
    this.lives.push(life)
    const read = (change: Change): Effect.Effect<void> =>
      Effect.andThen(
        Effect.sync(() => void life.changes.push(change)),
        this.isSlow && this.isDying ? Effect.sleep(rng.double() * 100) : Effect.void
      )
    this.process.run(
      "a watch",
      (client) => Stream.runForEach(client.watch({ ...range, since: life.since }), read),
      (result) => {
        if (this.isStopped) return
        if (Result.isSuccess(result)) throw run.world.fail(`${this.process.host.name}: a watch ended`)
        const { message, reason } = result.failure
        // These two errors are allowed, because fetching the first timestamp can time out during a fault.
        if (reason !== "unavailable" && reason !== "deadline")
          throw run.world.fail(`${this.process.host.name}: ${message}`)
        run.world.log(`${this.process.host.name}: ${message}`)
        this.start()
      }
    )
    run.world.after(rng.double() * 2 * watcherLifeMs, run.cluster.clients, () => {
      if (!this.isDying || this.lives.at(-1) !== life) return
      this.process.kill()
      this.start()
    })
  }
  stopDying(): void {
    this.isDying = false
  }
  stop(): void {
    this.isStopped = true
    this.process.kill()
  }

  /**
   * Fails the run if a change was lost, repeated, or returned too early. Otherwise returns a text with the number of
   * outstanding changes, or undefined if all have arrived.
   */
  missing(commits: ReadonlyArray<Commit>): string | undefined {
    const { name } = this.process.host
    const encoder = new TextEncoder()
    const [start, end] = [encoder.encode(this.range.start), encoder.encode(this.range.end)]
    const wanted = commits.filter(
      ({ key }) => compareBytes(key, start) >= 0 && (end.length === 0 || compareBytes(key, end) < 0)
    )
    let left = 0
    for (const { changes, since } of this.lives) {
      const expected = wanted.filter(({ commitTs }) => commitTs > since)
      for (const [i, change] of changes.entries()) {
        const commit = expected[i]
        if (commit !== undefined && isOf(change, commit, expected[i + 1])) continue
        const found = `${change.type} ${printable(change.key)} at revision ${change.revision}`
        const right = commit === undefined ? "nothing" : `${printable(commit.key)} at ${commit.commitTs}`
        throw this.run.world.fail(`${name}: change ${i + 1} after ${since} is ${found} instead of ${right}`)
      }
      left = expected.length - changes.length
    }
    return left === 0 ? undefined : `${name} has not received ${left} changes`
  }
}

const isOf = ({ key, revision, type, value }: Change, commit: Commit, next: Commit | undefined): boolean =>
  type === (commit.value === undefined ? "delete" : "put") &&
  compareBytes(key, commit.key) === 0 &&
  compareBytes(value ?? EMPTY, commit.value ?? EMPTY) === 0 &&
  revision === (next?.commitTs === commit.commitTs ? commit.commitTs - 1n : commit.commitTs) &&
  revision < TIMESTAMP_MAX
