/**
 * The form of keys in requests, which depends on the cluster's API version.
 *
 * Without a given version the first look-up of a region finds it out. `connect` cannot, because stores may start after it. No
 * request is built before its region is known, so until then the codecs and the context may still change.
 *
 * Stores of TiKV do not name their version, and the client takes V1 for them. It must not guess V2: such a store serves
 * transactions of V1 on TiDB's keys too, and a program that relies on it would see other data.
 */
import { Security } from "@reefkv/grpc"
import {
  type ApiVersion,
  KEYSPACE_ID_NONE,
  type KeyCodec,
  keyspacepb,
  kvrpcpb,
  makeKeyCodec,
  pdpb,
  services
} from "@reefkv/wire"
import { Effect, Semaphore } from "effect"
import { KvError } from "../KvError.ts"
import type { PdClient } from "../pd/PdClient.ts"
import type { ContextBase } from "../routing/RegionCache.ts"
import { askApiVersion } from "./askApiVersion.ts"

export interface KeyForm {
  readonly rawCodec: KeyCodec
  readonly txnCodec: KeyCodec
  /** API version V1: raw and transactional keys are in the same regions. */
  readonly sharesRegions: boolean
  readonly context: ContextBase
  /** Only if the version has to be found out. The other fields are those of V1 until then. */
  readonly search?: VersionSearch
}

export interface VersionSearch {
  /** Undefined until a store has answered. */
  readonly found: () => ApiVersion | undefined
  /** Ends when the version is found and the form is final. */
  readonly finish: (deadlineMs: number) => Effect.Effect<void, KvError>
  /** What it waits for at the moment, for the error of a call whose time is over. */
  readonly waitsFor: () => string | undefined
}

export const plainForm = ({ clusterId }: PdClient): KeyForm => ({
  rawCodec: makeKeyCodec("V1", "raw"),
  txnCodec: makeKeyCodec("V1", "txn"),
  sharesRegions: true,
  context: {
    apiVersion: kvrpcpb.APIVersion.V1,
    keyspace: { case: "keyspaceId", value: KEYSPACE_ID_NONE },
    keyspaceName: "",
    clusterId
  }
})

export const keyspaceForm = Effect.fnUntraced(function* (
  pd: PdClient,
  deadlineMs: number,
  name = "DEFAULT"
): Effect.fn.Return<KeyForm, KvError> {
  const request = keyspacepb.LoadKeyspaceRequest.create({ name })
  const { header, keyspace } = yield* pd.call(services.Keyspace.methods.LoadKeyspace, request, deadlineMs)
  if (header?.error?.type === pdpb.ErrorType.ENTRY_NOT_FOUND || keyspace?.keyspace?.case !== "id") {
    return yield* new KvError({ reason: "refused", message: `the cluster has no keyspace ${JSON.stringify(name)}` })
  }
  return {
    rawCodec: makeKeyCodec("V2", "raw", keyspace.keyspace.value),
    txnCodec: makeKeyCodec("V2", "txn", keyspace.keyspace.value),
    sharesRegions: false,
    context: {
      apiVersion: kvrpcpb.APIVersion.V2,
      keyspace: { case: "keyspaceId", value: keyspace.keyspace.value },
      keyspaceName: name,
      clusterId: pd.clusterId
    }
  }
})

/** The form of the version that the stores will name. */
export const searchedForm = Effect.fnUntraced(function* (
  pd: PdClient,
  keepsProcess: boolean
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
    const version = (yield* askApiVersion({ pd, keepsProcess, deadlineMs, onWait })) ?? "V1"
    waitsFor = undefined
    if (version === "V2") {
      const { context, rawCodec, txnCodec } = yield* keyspaceForm(pd, deadlineMs)
      // In place, so that requests pay for no indirection.
      Object.assign(form.rawCodec, rawCodec)
      Object.assign(form.txnCodec, txnCodec)
      Object.assign(form.context, context)
    }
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
  return { ...form, search: { found: () => found, finish, waitsFor: () => waitsFor } }
})
