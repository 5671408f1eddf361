/** Tells the store how much cleanup the layer above it still has to do. The store reports that in its heartbeats. */
import type { pdpb } from "@reefkv/wire"
import { Context } from "effect"

export type PendingCleanup = Pick<pdpb.CleanupReport, "gcKeys" | "gcRegions" | "rawExpiryRegions">
export type ReadCleanup = () => PendingCleanup | undefined

/** By default a store reports no cleanup. */
export const CleanupMeter = Context.Reference<ReadCleanup>("@reefkv/core/CleanupMeter", {
  defaultValue: () => () => undefined
})
