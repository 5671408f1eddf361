/**
 * Whether an engine may sync its files on the calling thread. That is cheaper than waking another thread, but a stalled
 * sync then stalls every read too. An embedded database accepts this risk. Servers provide `false` to their engines'
 * layers.
 */
import { Context } from "effect"

export const BlockingSyncs = Context.Reference<boolean>("@reefkv/engine/BlockingSyncs", { defaultValue: () => true })
