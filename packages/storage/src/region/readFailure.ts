/** Converts engine and decoding failures during a read into region errors for the client. */

import type { RouterService } from "@reefkv/core"
import { EngineError, withOnlyCopyAdvice } from "@reefkv/engine"
import { DATA_DAMAGED, type errorpb, type RegionId, regionError, WireError } from "@reefkv/wire"

/**
 * Returns the region error for an engine failure. Corruption is also reported to the store, which halts the region's
 * peer, and RegionNotFound then sends the client to another replica. If there is no other replica, only this read
 * fails.
 */
export const answerToFailure = (router: RouterService, regionId: RegionId, error: EngineError): errorpb.Error => {
  if (error.reason !== "corrupt") return regionError.otherRegionError(`the store cannot read: ${error.message}`)
  router.onDamage(error, regionId)
  return router.isOnlyCopy?.(regionId)
    ? regionError.otherRegionError(DATA_DAMAGED + withOnlyCopyAdvice(error.message, router.engineKind?.()))
    : regionError.regionNotFound(regionId)
}

/** Runs a read of a region and returns why it failed, or undefined. */
export const readFailure = (router: RouterService, regionId: RegionId, read: () => void): errorpb.Error | undefined => {
  try {
    read()
    return undefined
  } catch (error) {
    if (error instanceof EngineError) return answerToFailure(router, regionId, error)
    if (error instanceof WireError) {
      return regionError.otherRegionError(`a stored entry is not of this store's API version: ${error.message}`)
    }
    throw error
  }
}
