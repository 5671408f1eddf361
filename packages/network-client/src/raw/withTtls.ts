/** A default TiKV has no TTLs, and ends its process when it is asked for one. Source: tikv `storage/raw/store.rs`, `raw_get_key_ttl`. */
import { Effect } from "effect"
import type { KvError } from "../contract/KvError.ts"
import { noTtls } from "../keyForm/refusals.ts"
import type { Routing } from "../routing/makeRouting.ts"
import { isKnownToHave, learnAbility } from "../servers/abilities.ts"

/** Runs a call that reads or writes a TTL, unless the stores are TiKV's and have none. Ours refuse such a call themselves. */
export const withTtls = <A>(
  routing: Routing,
  deadlineMs: number,
  call: () => Effect.Effect<A, KvError>
): Effect.Effect<A, KvError> =>
  // TiKV checks the API version of a request first, and V2 always has TTLs.
  isKnownToHave(routing, "rawTtls") || routing.codec.api === "V2"
    ? call()
    : Effect.flatMap(learnAbility(routing, "rawTtls", deadlineMs), (hasTtls) =>
        hasTtls ? call() : Effect.fail(noTtls())
      )
