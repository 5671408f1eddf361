/**
 * Three processes compete for two locks. Each holder works in short steps, and checks its lease's abort signal before
 * each step.
 *
 * Each lease must have a greater token than all leases that began before it. Once a later lease has begun, the signal
 * of the earlier holder must be aborted. The signal of a process that was paused may be late, by at most one lease
 * duration.
 */
import type { Database, Lease } from "reefkv"
import type { Application, ApplicationRun } from "./Application.ts"
import { between, chance, oneOf, outcomeOf, rollBack, sleep } from "./calls.ts"

const acquisitionsPerProcess = 8
const stepMs = 25
/**
 * How long two holders may overlap. The database's clock advances in steps, and its speed can differ slightly from that
 * of a process's clock.
 */
const overlapMsMax = 150

interface Lock {
  readonly name: string
  readonly tokens: Set<bigint>
  newest: bigint
}

/** Detects that the process was paused, by noticing that a timer fired late. */
class PauseWatch {
  private lastMs = performance.now()
  private hasSeenPause = false
  private readonly timer = setInterval(() => this.wasPaused(), stepMs)

  wasPaused(): boolean {
    const nowMs = performance.now()
    this.hasSeenPause ||= nowMs - this.lastMs > 2 * stepMs
    this.lastMs = nowMs
    return this.hasSeenPause
  }

  stop(): void {
    clearInterval(this.timer)
  }
}

const holdLock = async (run: ApplicationRun, db: Database, lock: Lock, ttlMs: number): Promise<void> => {
  const watch = new PauseWatch()
  const work = async ({ signal, token }: Lease): Promise<void> => {
    const holder = `the lease ${token} of the lock ${lock.name}`
    run.count("leases")
    run.assert(!lock.tokens.has(token), `${holder} was given twice`)
    run.assert(token > lock.newest || watch.wasPaused(), `${holder} began after the lease ${lock.newest}`)
    lock.tokens.add(token)
    if (token > lock.newest) lock.newest = token
    const workMs = chance(0.3) ? between(ttlMs, 2 * ttlMs) : between(0, 200)
    let overlapMs = 0
    for (let doneMs = 0; doneMs < workMs && !signal.aborted; doneMs += stepMs) {
      if (lock.newest > token) overlapMs += stepMs
      run.assert(
        overlapMs <= overlapMsMax + (watch.wasPaused() ? ttlMs : 0),
        `${holder} has worked for ${overlapMs} ms beside the lease ${lock.newest}, and its signal is not aborted`
      )
      await sleep(stepMs)
    }
    if (signal.aborted) run.count("leasesLost")
    else if (workMs >= ttlMs) run.count("leasesRenewed")
    if (chance(0.1)) throw rollBack
  }
  await outcomeOf(() => db.lock([lock.name], { ttl: `${ttlMs}ms`, wait: oneOf(["0s", "1s", "15s"]) }, work))
  watch.stop()
}

export const locks: Application = {
  name: "locks",
  what: "processes compete for locks: tokens rise, and holders do not overlap unless their signal is aborted",
  plan: (run: ApplicationRun) => {
    const ttlMs = run.rng.pick([600, 1_500, 3_000])
    const [hot, cold] = ["hot", "cold"].map((name): Lock => ({ name, tokens: new Set(), newest: 0n })) as [Lock, Lock]
    const holder = () => {
      let acquisitions = 0
      const loop = async (db: Database): Promise<void> => {
        while (acquisitions++ < acquisitionsPerProcess) {
          await holdLock(run, db, oneOf([hot, hot, hot, cold]), ttlMs)
          await sleep(between(0, 300))
        }
      }
      // Run two loops per process, because calls within one process wait for each other locally, without using the
      // store.
      return (db: Database) => Promise.all([loop(db), loop(db)])
    }
    return {
      processes: { ada: holder(), bob: holder(), eve: holder() },
      // Check that each lock can still be acquired, so that none stays held after its holder has died.
      check: async (db) => {
        for (const { name, newest } of [hot, cold]) {
          const token = await db.lock([name], { ttl: "10s", wait: "15s" }, (lease) => lease.token)
          run.assert(token > newest, `the lock ${name} gave the token ${token} after ${newest}`)
        }
      }
    }
  }
}
