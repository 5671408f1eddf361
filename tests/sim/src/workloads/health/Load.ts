/**
 * Runs transactions with the real client and its default settings. Each transaction also checks that its timestamp is
 * close to the true simulated time.
 */
import type { Transaction } from "@reefkv/client"
import { epochUnixMs } from "@reefkv/sim"
import { physicalMsOf } from "@reefkv/wire"
import { Effect, Result } from "effect"
import type { Run } from "../../Run.ts"
import { TxnProcess } from "../TxnProcess.ts"

/** The key prefixes of the workload, one for each region. */
export const regionPrefixes = ["a", "b", "c", "d", "e", "f"]

/**
 * The allowed error of a timestamp. A new scheduler leader may start at the end of its predecessor's reserved timestamp
 * window, which is one second long.
 */
const timeErrorMsMax = 1_500
const retryMs = 100
const lastTransactionsMsMax = 40_000

export class Load {
  commits = 0
  private clients = 0
  private running = 0
  private readonly run: Run
  private readonly process: TxnProcess

  constructor(run: Run) {
    this.run = run
    this.process = new TxnProcess(run.cluster, "application", {})
  }

  /** Starts the clients. Each has its own keys, and pauses for `pauseMs` between transactions. */
  start(clients: number, pauseMs: number): void {
    const { world } = this.run
    this.clients = clients
    for (let client = 0; client < clients; client++) {
      const rng = world.rng(`health client ${client}`)
      const next = (): void => {
        if (client >= this.clients) return
        const keys = rng.shuffle(regionPrefixes).map((prefix) => `${prefix}/${client}`)
        this.transact(keys.slice(0, rng.between(1, 2)), () => world.after(pauseMs, undefined, next))
      }
      world.after(rng.below(pauseMs), undefined, next)
    }
  }
  stop(): void {
    this.clients = 0
    const why = () => (this.running > 0 ? `${this.running} are open` : undefined)
    this.run.until("the last transactions end", why, lastTransactionsMsMax)
  }

  /** Fails the run unless a transaction that writes to every region commits in time. */
  mustCommit(when: string, boundMs: number): void {
    const keys = regionPrefixes.map((prefix) => `${prefix}/all`)
    const commit = (done: (value: true) => void): void =>
      this.transact(keys, (isCommitted) =>
        isCommitted ? done(true) : this.run.world.after(retryMs, undefined, () => commit(done))
      )
    this.run.wait(`a transaction commits ${when}`, commit, boundMs)
  }

  private transact(keys: ReadonlyArray<string>, ended: (isCommitted: boolean) => void): void {
    const { world } = this.run
    const begunMs = world.nowMs
    const body = (txn: Transaction) =>
      Effect.gen({ self: this }, function* () {
        this.checkTime(yield* txn.timestamp, begunMs)
        yield* txn.get(keys[0]!)
        for (const key of keys) txn.put(key, `${begunMs}`)
      })
    this.running++
    this.process.run(
      "a transaction",
      (client) => client.transaction(body),
      (result) => {
        this.running--
        if (Result.isSuccess(result)) this.commits++
        else world.log(`a transaction on ${keys.join(" ")} failed: ${result.failure.message}`)
        ended(Result.isSuccess(result))
      }
    )
  }

  private checkTime(timestamp: bigint, askedMs: number): void {
    const { world } = this.run
    const shownMs = physicalMsOf(timestamp) - epochUnixMs
    if (shownMs >= askedMs - timeErrorMsMax && shownMs <= world.nowMs + timeErrorMsMax) return
    world.fail(`a timestamp is ${Math.round(shownMs - world.nowMs)} ms ahead of the time that has really passed`)
  }
}
