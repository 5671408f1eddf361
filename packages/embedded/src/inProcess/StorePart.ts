/** An embedded store as its clients see it, in this process or in the one that owns the directory. */

import {
  type ClientOptions,
  type Clients,
  formInKeyspace,
  type KeyForm,
  type KvError,
  makeClients,
  type PdClient,
  plainForm,
  type Stores
} from "@reefkv/client"
import { Effect, type Scope } from "effect"
import type { EmbeddedVersion } from "../directory/admit.ts"

/** One store of a directory. A directory of the first release has two stores, and all others have one: see Host.ts. */
export interface StorePart {
  readonly apiVersion: EmbeddedVersion
  readonly pd: PdClient
  readonly stores: Stores
}

/**
 * An embedded store has a single keyspace. With API version V2, its raw keys can have TTLs, and are separate from its
 * transactional keys.
 */
const keyspaceId = 0

export const formOf = ({ apiVersion, pd }: StorePart): KeyForm =>
  apiVersion === "V2" ? formInKeyspace(pd.clusterId, keyspaceId, "") : plainForm(pd)

export const clientsOfPart = (
  part: StorePart,
  options: Partial<ClientOptions>
): Effect.Effect<Clients, KvError, Scope.Scope> =>
  makeClients({
    pd: part.pd,
    makeStores: () => Effect.succeed(part.stores),
    ...formOf(part),
    options
  })

/**
 * Creates the clients of a directory: the raw client uses the first part, and the transactional client the last part.
 */
export const clientsOf = Effect.fnUntraced(function* (
  parts: ReadonlyArray<StorePart>,
  options: Partial<ClientOptions>
): Effect.fn.Return<Clients, KvError, Scope.Scope> {
  const all = yield* Effect.forEach(parts, (part) => clientsOfPart(part, options))
  return { raw: all[0]!.raw, txn: all.at(-1)!.txn }
})
