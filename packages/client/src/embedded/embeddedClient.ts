/** The clients of an embedded store. Closing the scope fails their open calls, and then closes the store. */
import { Effect, Layer, type Scope } from "effect"
import { invalidArgument, type KvError } from "../KvError.ts"
import { type ClientsAndRaw, contextOf, withRawMembers } from "../makeClients.ts"
import type { RawClient } from "../raw/RawClient.ts"
import type { ClientOptions } from "../routing/makeRouting.ts"
import type { TxnClient } from "../txn/TxnClient.ts"
import type { EmbeddedEngine } from "./engines.ts"
import { openHost } from "./Host.ts"
import { clientsOf } from "./StorePart.ts"

export interface EmbeddedOptions extends Partial<ClientOptions> {
  /** Default: `sqlite` if a directory is given, otherwise `memory`. */
  readonly engine?: EmbeddedEngine
  /** The directory of the store, created if absent. Only one process at a time can open it. */
  readonly directory?: string
  /** How long old versions of transactional data are kept for snapshots, in milliseconds. Default 10 minutes. */
  readonly historyMs?: number
  /** Called when damaged data is found. Calls that need it fail; other parts of a large store can still be read. */
  readonly onDamage?: (message: string) => void
  /** Called when the machine's clock was set, so that the store's time differs from it. Default: a warning of the process. */
  readonly onClockWarning?: (message: string) => void
}

const historyMsDefault = 600_000

export const makeEmbeddedClient = Effect.fnUntraced(function* (
  options: EmbeddedOptions
): Effect.fn.Return<ClientsAndRaw, KvError, Scope.Scope> {
  const { directory, historyMs = historyMsDefault } = options
  // The collection of garbage runs in the background, where its errors are ignored.
  if (!(Number.isSafeInteger(historyMs) && historyMs >= 0) && historyMs !== Number.POSITIVE_INFINITY) {
    return yield* invalidArgument(`historyMs must be a whole number from 0 on, this is ${historyMs}`)
  }
  const parts = yield* openHost({
    engine: options.engine ?? (directory === undefined ? "memory" : "sqlite"),
    directory,
    historyMs: () => historyMs,
    onDamage: options.onDamage ?? (() => {}),
    onClockWarning: options.onClockWarning
  })
  return withRawMembers(yield* clientsOf(parts, options))
})

/** Provides the clients of an embedded store; it is closed with the layer. */
export const layerEmbedded = (options: EmbeddedOptions = {}): Layer.Layer<RawClient | TxnClient, KvError> =>
  Layer.effectContext(Effect.map(makeEmbeddedClient(options), contextOf))
