/** The processes that change the collection's indexes or version while other processes write rows. */
import type { Database } from "reefkv"
import type { ApplicationRun } from "../Application.ts"
import { below, chance, sleep } from "../calls.ts"
import { pauseThisProcess } from "../pauseThisProcess.ts"
import type { Traffic } from "./Traffic.ts"

const changesMin = 2
/** The lease of the lock that a process holds while it changes the collection. */
const lockLeaseMs = 10_000
const pausesMax = 2

type Change = (db: Database) => Promise<unknown>

export class Operators {
  private readonly run: ApplicationRun
  private readonly traffic: Traffic
  private readonly leaseMs: number
  private running = 0
  private pauses = 0

  /**
   * `leaseMs` is how long a process may use a cached shape (schema). One step of a schema change takes about that long.
   */
  constructor(run: ApplicationRun, traffic: Traffic, leaseMs: number) {
    this.run = run
    this.traffic = traffic
    this.leaseMs = leaseMs
  }

  get haveEnded(): boolean {
    return this.running === 0
  }

  /**
   * Returns a process that makes these changes one after another. After a kill, the process repeats the interrupted
   * change.
   */
  add(changes: ReadonlyArray<Change>): (db: Database) => Promise<void> {
    let done = 0
    this.running++
    return async (db) => {
      do {
        await sleep(below(this.leaseMs))
        const timer = setTimeout(() => this.maybePause(), below(3 * this.leaseMs))
        await this.traffic.repeat(() => changes[done % changes.length]!(db))
        clearTimeout(timer)
      } while (++done < changesMin || !this.traffic.hasEnoughCalls)
      this.running--
    }
  }

  /**
   * Sometimes pauses the calling process, for so long that another operator can take the lock and finish its own
   * change.
   */
  private maybePause(): void {
    if (this.running < 2 || this.pauses >= pausesMax || !chance(0.4)) return
    this.pauses++
    this.run.count("operatorsPaused")
    pauseThisProcess(lockLeaseMs + below(8 * this.leaseMs))
  }
}
