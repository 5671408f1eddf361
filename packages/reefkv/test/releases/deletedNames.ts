/**
 * The tests of 0.5 and 0.6 inject the library into `ctl` and `process`, which import it themselves today. scripts/released/relink.ts
 * points the imports of the deleted names here, so that these tests run against the real code.
 */
import { Context, Layer } from "effect"

export * as rowFiles from "../../../ctl/src/transfer/index.ts"

export const LoadRowFiles = Context.Reference<unknown>("unused/LoadRowFiles", { defaultValue: () => undefined })

export const layerQueueControl = () => Layer.empty
