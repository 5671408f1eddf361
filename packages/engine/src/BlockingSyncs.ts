/**
 * Whether an engine may sync its files on the calling thread. That is cheaper than waking another thread, but a sync that stalls then
 * stalls every read too. An embedded database accepts this. Servers do not, so they provide `false` to their engines' layers.
 */
import { Context } from "effect"

export const BlockingSyncs = Context.Reference<boolean>("@reefkv/engine/BlockingSyncs", { defaultValue: () => true })
