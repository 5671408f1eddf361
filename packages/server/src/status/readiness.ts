/**
 * `GET /ready`: 200 if the process can do its work now, otherwise 503 with the reasons. Load balancers and rolling
 * upgrades wait for it. It says nothing of other processes: a scheduler is ready although stores are dead, because
 * stores and clients must reach it then more than ever. What is wrong with the cluster is in the scheduler's `/status`.
 */
import type { SchedulerServiceShape } from "@reefkv/scheduler"
import { Effect } from "effect"
import { type HttpResponse, json } from "../port/HttpServer.ts"
import type { StatusSource } from "./StatusSource.ts"

/** How many ids a reason names. */
const idsMax = 10
/** A scheduler that needs longer for a timestamp is not ready. */
const timestampMsMax = 1_000

export const readiness = (reasons: ReadonlyArray<string>): HttpResponse =>
  reasons.length === 0 ? json({ ready: true }) : json({ ready: false, reasons }, 503)

export const storeReasons = (source: StatusSource): ReadonlyArray<string> => {
  if (!source.serving()) return ["the store has stopped"]
  if (source.stopping()) return ["the store is stopping and transfers its leaders"]
  const reasons: Array<string> = []
  const rejection = source.rejection()
  if (rejection !== undefined) reasons.push(`the scheduler rejects this store: ${rejection}`)
  const leaderless = source.router.regions().filter(({ leaderPeerId }) => leaderPeerId === 0)
  if (leaderless.length > 0) {
    const ids = leaderless.slice(0, idsMax).map(({ region }) => region.id)
    const more = leaderless.length > idsMax ? ", …" : ""
    reasons.push(`regions without a leader: ${leaderless.length} (${ids.join(", ")}${more})`)
  }
  const { availableBytes } = source.engine.stats()
  if (availableBytes !== undefined && availableBytes < source.config.diskReserveBytes) {
    reasons.push(
      `the disk is full: ${availableBytes} bytes are free, and writes need ${source.config.diskReserveBytes}`
    )
  }
  return reasons
}

/** Allocates a timestamp: that shows that the scheduler runs and can write to its disk. */
export const schedulerReasons = (scheduler: SchedulerServiceShape): Effect.Effect<ReadonlyArray<string>> =>
  scheduler.tso(1).pipe(
    Effect.timeout(timestampMsMax),
    Effect.match({
      onSuccess: () => [],
      onFailure: ({ message }) => [`no timestamp can be allocated: ${message}`]
    })
  )
