/**
 * Sends a batchable request as a separate unary call, because a request inside BatchCommands cannot have its own
 * headers.
 */
import type { GrpcError } from "@reefkv/rpc"
import { type kvrpcpb, services } from "@reefkv/wire"
import { Effect } from "effect"
import type { BatchedReply, BatchedRequest } from "./BatchLane.ts"
import type { StoreCall, UnaryMethod } from "./StoreCall.ts"

/** The type that all unary methods for client requests have in common. */
type AnyMethod = UnaryMethod<{ readonly context: kvrpcpb.Context | undefined }, unknown>

/**
 * The unary method for each batchable request. The methods are listed individually, because referring to the whole
 * service would make every program load the messages of all its methods.
 */
const methods: { readonly [Name in BatchedRequest["case"]]?: unknown } = {
  get: services.Tikv.methods.KvGet,
  scan: services.Tikv.methods.KvScan,
  prewrite: services.Tikv.methods.KvPrewrite,
  commit: services.Tikv.methods.KvCommit,
  cleanup: services.Tikv.methods.KvCleanup,
  batchGet: services.Tikv.methods.KvBatchGet,
  batchRollback: services.Tikv.methods.KvBatchRollback,
  scanLock: services.Tikv.methods.KvScanLock,
  resolveLock: services.Tikv.methods.KvResolveLock,
  gc: services.Tikv.methods.KvGC,
  deleteRange: services.Tikv.methods.KvDeleteRange,
  rawGet: services.Tikv.methods.RawGet,
  rawBatchGet: services.Tikv.methods.RawBatchGet,
  rawPut: services.Tikv.methods.RawPut,
  rawBatchPut: services.Tikv.methods.RawBatchPut,
  rawDelete: services.Tikv.methods.RawDelete,
  rawBatchDelete: services.Tikv.methods.RawBatchDelete,
  rawScan: services.Tikv.methods.RawScan,
  rawDeleteRange: services.Tikv.methods.RawDeleteRange,
  rawBatchScan: services.Tikv.methods.RawBatchScan,
  pessimisticLock: services.Tikv.methods.KvPessimisticLock,
  pessimisticRollback: services.Tikv.methods.KVPessimisticRollback,
  checkTxnStatus: services.Tikv.methods.KvCheckTxnStatus,
  txnHeartBeat: services.Tikv.methods.KvTxnHeartBeat,
  checkSecondaryLocks: services.Tikv.methods.KvCheckSecondaryLocks
}

export const sendAlone = (
  call: StoreCall,
  request: BatchedRequest,
  timeoutMs: number,
  headers: Readonly<Record<string, string>>
): Effect.Effect<BatchedReply, GrpcError> => {
  // The cast is safe, because each method has the request and response types of its batch case.
  const method = methods[request.case] as AnyMethod | undefined
  if (method === undefined || !("context" in request.value)) throw new Error(`${request.case} has no method`)
  return Effect.map(
    call(method, request.value, timeoutMs, headers),
    (value) => ({ case: request.case, value }) as BatchedReply
  )
}
