/** Why a store is not ready. */

import { reserveOf, roomOnDisk } from "@reefkv/engine"
import { ownFaults } from "@reefkv/scheduler"
import { readiness } from "../../monitoring/readiness.ts"
import type { HttpResponse } from "../../port/HttpServer.ts"
import type { StatusSource } from "./StatusSource.ts"

/** The most region ids that a reason lists. */
const idsMax = 10

const whyNotServing = (source: StatusSource): ReadonlyArray<string> => {
  const reasons = [...ownFaults(source.router.health?.())]
  const withheld = source.whyWithheld()
  if (withheld !== undefined) reasons.push(withheld)
  const rejection = source.rejection()
  if (rejection !== undefined) reasons.push(`the scheduler rejects this store: ${rejection}`)
  const leaderless = source.router.regions().filter(({ leaderPeerId }) => leaderPeerId === 0)
  if (leaderless.length > 0) {
    const ids = leaderless.slice(0, idsMax).map(({ region }) => region.id)
    const more = leaderless.length > idsMax ? ", …" : ""
    reasons.push(`regions without a leader: ${leaderless.length} (${ids.join(", ")}${more})`)
  }
  return reasons
}

export const storeReadiness = (source: StatusSource): HttpResponse => {
  if (!source.serving()) return readiness(["the store has stopped"])
  if (source.stopping()) return readiness(["the store is stopping and transfers its leaders"])
  const reasons = whyNotServing(source)
  const stats = source.engine.stats()
  const reserveBytes = reserveOf(stats, source.config.diskReserveBytes)
  const availableBytes = roomOnDisk(stats, reserveBytes)
  if (availableBytes === undefined || availableBytes >= reserveBytes) return readiness(reasons)
  const full = `the disk is full: ${availableBytes} bytes are free, and writes need ${reserveBytes}`
  return readiness([...reasons, full], reasons.length === 0 ? "disk-full" : undefined)
}
