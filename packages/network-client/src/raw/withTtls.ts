/** A default TiKV has no TTLs, and ends its process when it is asked for one. Source: tikv `storage/raw/store.rs`, `raw_get_key_ttl`. */
import type { StoreId } from "@reefkv/wire"
import { Effect } from "effect"
import type { KvError } from "../contract/KvError.ts"
import { serversOf } from "../contract/Servers.ts"
import { noTtls } from "../keyForm/refusals.ts"
import type { Routing } from "../routing/makeRouting.ts"
import { isKnownToHave, storeHas } from "../servers/abilities.ts"

/** Runs a call that reads or writes a TTL, unless the stores are TiKV's and have none. Ours refuse such a call themselves. */
export const withTtls = <A>(
  routing: Routing,
  deadlineMs: number,
  call: () => Effect.Effect<A, KvError>
): Effect.Effect<A, KvError> =>
  // TiKV checks the API version of a request first, and V2 always has TTLs.
  isKnownToHave(routing, "rawTtls") || routing.codec.api === "V2"
    ? call()
    : Effect.flatMap(serversOf(routing).learn(deadlineMs), (kind) =>
        isKnownToHave(routing, "rawTtls") || (kind.name === "TiKV" && kind.ownStoreIds?.length)
          ? call()
          : Effect.fail(noTtls())
      )

/** In a mixed cluster it depends on the store. TiKV refuses a write with a TTL itself, but panics at a read. */
export const whyNoTtlRead = (routing: Routing, storeId: StoreId): string | undefined =>
  routing.codec.api === "V2" || storeHas(routing, storeId, "rawTtls") ? undefined : noTtls().message
