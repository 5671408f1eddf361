/** Why a store is not ready. */

import { roomOnDisk } from "@reefkv/engine"
import { reserveOf } from "@reefkv/engine/internal"
import { ownFaults } from "@reefkv/scheduler/internal/health"
import type { StatusSource } from "./StatusSource.ts"

/** How many ids a reason names. */
const idsMax = 10
const fullDisk = "the disk is full"

export const isOfFullDisk = (reason: string): boolean => reason.startsWith(fullDisk)

export const storeReasons = (source: StatusSource): ReadonlyArray<string> => {
  if (!source.serving()) return ["the store has stopped"]
  if (source.stopping()) return ["the store is stopping and transfers its leaders"]
  const reasons = [...ownFaults(source.router.health?.())]
  const rejection = source.rejection()
  if (rejection !== undefined) reasons.push(`the scheduler rejects this store: ${rejection}`)
  const leaderless = source.router.regions().filter(({ leaderPeerId }) => leaderPeerId === 0)
  if (leaderless.length > 0) {
    const ids = leaderless.slice(0, idsMax).map(({ region }) => region.id)
    const more = leaderless.length > idsMax ? ", …" : ""
    reasons.push(`regions without a leader: ${leaderless.length} (${ids.join(", ")}${more})`)
  }
  const stats = source.engine.stats()
  const reserveBytes = reserveOf(stats, source.config.diskReserveBytes)
  const availableBytes = roomOnDisk(stats, reserveBytes)
  if (availableBytes !== undefined && availableBytes < reserveBytes) {
    reasons.push(`${fullDisk}: ${availableBytes} bytes are free, and writes need ${reserveBytes}`)
  }
  return reasons
}
