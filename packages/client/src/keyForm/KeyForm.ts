/** Describes how keys are encoded in requests, which depends on the cluster's API version. */
import {
  type ApiVersion,
  KEYSPACE_ID_DEFAULT,
  KEYSPACE_ID_NONE,
  type KeyCodec,
  keyspacepb,
  kvrpcpb,
  makeKeyCodec,
  pdpb,
  services
} from "@reefkv/wire"
import { Effect } from "effect"
import { KvError } from "../contract/KvError.ts"
import type { PdClient } from "../pd/PdClient.ts"

/** The part of the request context that is equal for all regions. */
export type ContextBase = Pick<kvrpcpb.Context, "apiVersion" | "keyspace" | "keyspaceName" | "clusterId">

export interface KeyForm {
  readonly rawCodec: KeyCodec
  readonly txnCodec: KeyCodec
  /** True for API version V1, in which raw and transactional keys share the same regions. */
  readonly sharesRegions: boolean
  readonly context: ContextBase
  /**
   * Detects the API version, if it is not known in advance. Until it has finished, the other fields have the values for
   * V1.
   */
  readonly search?: VersionSearch
}

export interface VersionSearch {
  /** Returns the API version, or undefined until a store has answered. */
  readonly found: () => ApiVersion | undefined
  /** Waits until the version is detected and the key form is final. */
  readonly finish: (deadlineMs: number) => Effect.Effect<void, KvError>
  /** Describes what the detection is waiting for, for the error message of a call that times out. */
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

export const formInKeyspace = (clusterId: bigint, keyspaceId: number, keyspaceName: string): KeyForm => ({
  rawCodec: makeKeyCodec("V2", "raw", keyspaceId),
  txnCodec: makeKeyCodec("V2", "txn", keyspaceId),
  sharesRegions: false,
  context: {
    apiVersion: kvrpcpb.APIVersion.V2,
    keyspace: { case: "keyspaceId", value: keyspaceId },
    keyspaceName,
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
  const error = header?.error
  if (error?.type === pdpb.ErrorType.UNKNOWN) {
    const message = `the scheduler could not load the keyspace ${JSON.stringify(name)}: ${error.message}`
    return yield* new KvError({ reason: "refused", message })
  }
  // An absent id means the default keyspace. In PD's releases the id is a plain protobuf field, so its value 0 is not
  // sent.
  const id = keyspace && (keyspace.keyspace ?? ({ case: "id", value: KEYSPACE_ID_DEFAULT } as const))
  if (error?.type === pdpb.ErrorType.ENTRY_NOT_FOUND || id?.case !== "id") {
    return yield* new KvError({ reason: "refused", message: `the cluster has no keyspace ${JSON.stringify(name)}` })
  }
  return formInKeyspace(pd.clusterId, id.value, name)
})
