/** Decides whether a directory can be opened, and how, before any of its files is changed. */

import type { KvError } from "@reefkv/client"
import { peekIdent } from "@reefkv/core"
import type { EngineError } from "@reefkv/engine"
import { admitScheduler, type SchedulerError } from "@reefkv/scheduler"
import { Effect, type Scope } from "effect"
import { type EngineLayers, nodeRefusal } from "./engines.ts"
import { cannotOpen } from "./fileErrors.ts"

/**
 * The API version of an embedded store. New stores have V2. Stores of the first release have V1TTL, which has no
 * transactions.
 */
export type EmbeddedVersion = "V2" | "V1TTL"

export const admit = Effect.fnUntraced(function* (
  engines: EngineLayers,
  directory: string | undefined
): Effect.fn.Return<EmbeddedVersion, EngineError | SchedulerError | KvError, Scope.Scope> {
  const refuse = (why: string) => cannotOpen(directory, why)
  const peeks = yield* engines.peek
  const ident = yield* peekIdent(peeks.store)
  // Detect a node that was killed before it wrote its node mark. Its scheduler is a member of a scheduler group, and so
  // has a store ident of its own.
  const member = yield* peekIdent(peeks.scheduler)
  if (member !== undefined && member.clusterId === ident?.clusterId && member.storeId !== ident.storeId) {
    return yield* nodeRefusal(directory)
  }
  const { bootstrapped, clusterId } = yield* admitScheduler(peeks.scheduler)
  if (ident === undefined) {
    if (bootstrapped) return yield* refuse(`the data of its folder "store" is missing; ${putBack}`)
    if (peeks.store.isEmpty()) return "V2"
    return yield* refuse('its folder "store" holds data that no store wrote; choose another directory')
  }
  if (clusterId === undefined) return yield* refuse(`the data of its folder "scheduler" is missing; ${putBack}`)
  if (clusterId !== ident.clusterId) {
    return yield* refuse(
      `its folder "store" belongs to cluster ${ident.clusterId}, "scheduler" to ${clusterId}; ${putBack}`
    )
  }
  if (ident.apiVersion === "V2" || ident.apiVersion === "V1TTL") return ident.apiVersion
  return yield* refuse(
    `it was written with API version ${ident.apiVersion}, by a store of a cluster; start it with \`reefkv store\``
  )
}, Effect.scoped)

const putBack = "put back the folder that was here, or restore the whole directory from a backup"
