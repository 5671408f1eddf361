/**
 * The form of keys for the API version that the stores will name. An embedded store must not import this: it loads gRPC.
 *
 * Without a given version the first look-up of a region finds it out. `connect` cannot, because stores may start after it. No
 * request is built before its region is known, so until then the codecs and the context may still change.
 *
 * Stores of TiKV do not name their version, and the client takes V1 for them. It must not guess V2: such a store serves
 * transactions of V1 on TiDB's keys too, and a program that relies on it would see other data.
 */
import { Security } from "@reefkv/grpc"
import { type ApiVersion, makeKeyCodec } from "@reefkv/wire"
import { Effect, Semaphore } from "effect"
import type { KvError } from "../contract/KvError.ts"
import type { PdClient } from "../pd/PdClient.ts"
import { askApiVersion } from "../servers/askApiVersion.ts"
import type { AskedServers } from "../servers/askServers.ts"
import { type KeyForm, keyspaceForm, plainForm, type VersionSearch } from "./KeyForm.ts"

export const searchedForm = Effect.fnUntraced(function* (
  pd: PdClient,
  keepsProcess: boolean,
  isV1: boolean,
  { answers, learn, onKind, waitsFor: kindWaitsFor }: AskedServers
): Effect.fn.Return<KeyForm> {
  // Calls may run in fibers that lack this client's certificates and token.
  const security = yield* Security
  const searching = yield* Semaphore.make(1)
  const form = plainForm(pd)
  let found: ApiVersion | undefined
  let waitsFor: string | undefined
  const onWait = (what: string): void => {
    waitsFor = what
  }
  const find = Effect.fnUntraced(function* (deadlineMs: number): Effect.fn.Return<void, KvError> {
    if (found !== undefined) return
    const version = (yield* askApiVersion({ pd, answers, keepsProcess, deadlineMs, isV1, onKind, onWait })) ?? "V1"
    // What TiKV cannot serve is refused before the first request.
    yield* learn(deadlineMs)
    waitsFor = undefined
    if (version === "V2") {
      const { context, rawCodec, txnCodec } = yield* keyspaceForm(pd, deadlineMs)
      // In place, so that requests pay for no indirection.
      Object.assign(form.rawCodec, rawCodec)
      Object.assign(form.txnCodec, txnCodec)
      Object.assign(form.context, context)
    }
    if (version === "DUAL") Object.assign(form.txnCodec, makeKeyCodec("DUAL", "txn"))
    found = version
  })
  let failure: KvError | undefined
  const finish: VersionSearch["finish"] = (deadlineMs) =>
    Effect.suspend(() => {
      if (found !== undefined) return Effect.void
      const before = failure
      // Callers that have waited for another search share its result.
      const search = Effect.suspend(() =>
        found === undefined && failure !== before && failure !== undefined ? failure : find(deadlineMs)
      )
      const noted = Effect.tapError(search, (error) =>
        Effect.sync(() => {
          failure = error
        })
      )
      return Effect.provideService(searching.withPermit(noted), Security, security)
    })
  return { ...form, search: { found: () => found, finish, waitsFor: () => waitsFor ?? kindWaitsFor() } }
})
