/**
 * Creates a key form that adapts to the API version that the stores report. An embedded store must not import this
 * file, because it loads gRPC.
 *
 * If no version is configured, the first region lookup detects it. `connect` cannot do that, because the stores may
 * start later. No request is built before its region is known, so the codecs and the context may change until then.
 *
 * TiKV stores do not report their version, and the client assumes V1 for them. It must not guess V2: a TiKV with V2
 * also serves V1 transactions on TiDB's keys, and a program that relies on that would see different data.
 */
import { Security } from "@reefkv/rpc"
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
  // Capture the certificates and the token now, because calls may later run in fibers that lack them.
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
    // Detect the kind of the servers too, so that a call that TiKV cannot serve is refused before its first request.
    yield* learn(deadlineMs)
    waitsFor = undefined
    if (version === "V2") {
      const { context, rawCodec, txnCodec } = yield* keyspaceForm(pd, deadlineMs)
      // Update the objects in place, so that requests need no extra indirection.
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
      // If another search failed while this caller waited for it, return that failure instead of searching again.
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
