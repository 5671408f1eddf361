/**
 * Guards calls that use TTLs. A TiKV with default settings has no TTLs, and crashes when it is asked for one. Source:
 * tikv `storage/raw/store.rs`, `raw_get_key_ttl`.
 */
import type { StoreId } from "@reefkv/wire"
import { Effect } from "effect"
import type { KvError } from "../contract/KvError.ts"
import { serversOf } from "../contract/Servers.ts"
import { noTtls } from "../keyForm/refusals.ts"
import type { Routing } from "../routing/makeRouting.ts"
import { isKnownToHave, storeHas } from "../servers/abilities.ts"

/**
 * Runs a call that reads or writes a TTL, but refuses it if the stores are TiKV's and have no TTLs. ReefKV's stores
 * refuse such a call themselves.
 */
export const withTtls = <A>(
  routing: Routing,
  deadlineMs: number,
  call: () => Effect.Effect<A, KvError>
): Effect.Effect<A, KvError> =>
  // A V2 request is always safe. TiKV checks the API version first, and V2 always has TTLs.
  isKnownToHave(routing, "rawTtls") || routing.codec.api === "V2"
    ? call()
    : Effect.flatMap(serversOf(routing).learn(deadlineMs), (kind) =>
        isKnownToHave(routing, "rawTtls") || (kind.name === "TiKV" && kind.ownStoreIds?.length)
          ? call()
          : Effect.fail(noTtls())
      )

/**
 * Returns why a TTL must not be read from this store, if there is a reason. In a mixed cluster that depends on the
 * store. Only reads need this check: a TiKV without TTLs refuses a write with a TTL, but panics on a read.
 */
export const whyNoTtlRead = (routing: Routing, storeId: StoreId): string | undefined =>
  routing.codec.api === "V2" || storeHas(routing, storeId, "rawTtls") ? undefined : noTtls().message
