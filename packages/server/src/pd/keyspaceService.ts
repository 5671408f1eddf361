/** `keyspacepb.Keyspace` on the PD port. A client with API V2 loads its keyspace here. */

import type { Binding } from "@reefkv/rpc"
import { idOfKeyspace, schedulerError } from "@reefkv/scheduler"
import {
  encodeMemcomparable,
  KEYSPACE_ID_DEFAULT,
  keyspaceEnd,
  keyspacePrefix,
  keyspacepb,
  RESTORE_CALLER_ID,
  services
} from "@reefkv/wire"
import { Effect } from "effect"
import { type PdContext, pdUnary } from "./pdCall.ts"

/** The default page size of GetAllKeyspaces. */
const PAGE_MAX = 1_000

/** How long a client waits for the regions of its keyspace. The Rust client gives up after two seconds. */
const SPLIT_MS_MAX = 1_000

/** How a request names a keyspace. The newer keyspace identities are not supported. */
type Named = { readonly case: string; readonly value: unknown } | undefined
const idNamed = (keyspace: Named) =>
  typeof keyspace?.value === "number"
    ? Effect.succeed(keyspace.value)
    : Effect.fail(schedulerError("refused", "name the keyspace by its id; keyspace identities are not supported"))

/** Where the raw and the transactional keys of a keyspace begin and end, in the form of region bounds. */
const boundsOf = (id: number): ReadonlyArray<Uint8Array> =>
  (["raw", "txn"] as const).flatMap((mode) =>
    [keyspacePrefix(mode, id), keyspaceEnd(mode, id)].map((key) => encodeMemcomparable(key))
  )

export const keyspaceBindings = (pd: PdContext): ReadonlyArray<Binding> => {
  const { keyspaces } = pd.scheduler
  const { methods } = services.Keyspace
  /**
   * Splits regions at the bounds of a keyspace before a client uses it, as PD does when it creates a keyspace. The Rust
   * client depends on these splits: if its raw scan ends in a region without an end key, the scan restarts at the first
   * key. The keyspace is returned even if the splits fail or time out.
   */
  const withRegions = (keyspace: keyspacepb.KeyspaceMeta) =>
    keyspace.state === keyspacepb.KeyspaceState.ENABLED
      ? pd.scheduler
          .splitRegions(boundsOf(idOfKeyspace(keyspace)))
          .pipe(Effect.timeout(SPLIT_MS_MAX), Effect.ignore, Effect.as({ keyspace }))
      : Effect.succeed({ keyspace })
  return [
    pdUnary(pd, methods.LoadKeyspace, ({ header, name }) =>
      Effect.flatMap(keyspaces.byName(name), (keyspace) =>
        // A stopping node looks into every keyspace, and has no time to split the unused ones.
        header?.callerId === RESTORE_CALLER_ID && idOfKeyspace(keyspace) !== KEYSPACE_ID_DEFAULT
          ? Effect.succeed({ keyspace })
          : withRegions(keyspace)
      )
    ),
    pdUnary(pd, methods.LoadKeyspaceByID, (request) =>
      Effect.flatMap(Effect.flatMap(idNamed(request.keyspace), keyspaces.byId), withRegions)
    ),
    pdUnary(pd, methods.LookupKeyspace, (request) =>
      Effect.map(keyspaces.byName(request.name), (keyspace) => ({ keyspaces: [keyspace] }))
    ),
    pdUnary(pd, methods.UpdateKeyspaceState, (request) =>
      Effect.gen(function* () {
        const id = yield* idNamed(request.keyspace)
        return { keyspace: yield* keyspaces.updateState(id, request.state) }
      })
    ),
    pdUnary(pd, methods.GetAllKeyspaces, (request) =>
      Effect.gen(function* () {
        const startId = request.startKeyspace === undefined ? 0 : yield* idNamed(request.startKeyspace)
        const limit = request.limit > 0 ? request.limit : PAGE_MAX
        const all = yield* keyspaces.all
        return { keyspaces: all.filter((keyspace) => idOfKeyspace(keyspace) >= startId).slice(0, limit) }
      })
    )
  ]
}
