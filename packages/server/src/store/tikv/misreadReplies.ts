/**
 * Replaces the replies that TiKV's clients would misread by errors that they report. ReefKV's own clients get the original.
 *
 *   reply                              client           what the client would do
 *   UndeterminedResult of a commit     Go               retry, and then report a definite failure
 *   a raw read refused in its pair     Go, Java         return the pair as data, and every key as missing
 *   a raw scan refused in its pair     Rust, Python     return the pair as data
 *   a raw scan with a region error     Python           return nothing for that region
 *   a reply that is too large          all              retry until they time out
 *
 * client-go reports an undetermined commit only after a failed RPC; only its master branch knows the region error. Python's
 * client has the user agent of Rust's, which needs most region errors to retry. So only those that it cannot retry are replaced.
 *
 * Source: client-go `txnkv/transaction/{commit,prewrite}.go` and `rawkv/rawkv.go`; client-java `RegionStoreClient` and
 * `RegionErrorHandler`; client-rust `src/raw/client.rs` and `src/request/plan.rs`.
 */
import { type Call, GrpcCode, type Reply } from "@reefkv/rpc"
import type { BatchReply } from "@reefkv/storage"
import { encodedListOf, errorpb, kvrpcpb, REPLY_TOO_LARGE } from "@reefkv/wire"
import { type GrpcLibrary, isOwnClient, libraryOf } from "./clientKinds.ts"

interface Response {
  readonly regionError?: errorpb.Error | undefined
  readonly pairs?: ReadonlyArray<kvrpcpb.KvPair>
  readonly kvs?: ReadonlyArray<kvrpcpb.KvPair>
}
interface Status {
  readonly code: number
  readonly message: string
}
type StatusOf = (response: Response, library: GrpcLibrary) => Status | undefined

/** Returns the error text if a raw read was refused. A refusal is sent as a single pair that holds an error. */
const refusalIn = (response: Response): string | undefined => {
  const list = encodedListOf(response)
  if (list !== undefined && list.count !== 1) return undefined
  // Decode a copy of the pre-encoded list of pairs. Reading the response's property instead would make the encoder
  // encode the list again.
  const pairs = (list?.decode() as Response["pairs"]) ?? response.pairs ?? response.kvs
  return pairs?.[0]?.error?.abort
}

const ofRefusal = (response: Response): Status | undefined => {
  const message = refusalIn(response)
  return message === undefined ? undefined : { code: GrpcCode.invalidArgument, message }
}

const ofCommit: StatusOf = ({ regionError }, library) =>
  library === "grpc-go" && regionError?.undeterminedResult !== undefined
    ? { code: GrpcCode.unavailable, message: regionError.message }
    : undefined

const ofRawBatchRead: StatusOf = (response, library) => (library === "tonic" ? undefined : ofRefusal(response))

const ofRawScan: StatusOf = (response, library) => {
  const { regionError } = response
  if (regionError === undefined) return ofRefusal(response)
  const isFinal = regionError.serverIsBusy !== undefined || regionError.message.startsWith(REPLY_TOO_LARGE)
  return library === "tonic" && isFinal ? { code: GrpcCode.resourceExhausted, message: regionError.message } : undefined
}

const byMethod: ReadonlyMap<string, StatusOf> = new Map([
  ["KvPrewrite", ofCommit],
  ["KvCommit", ofCommit],
  ["RawBatchGet", ofRawBatchRead],
  ["RawBatchScan", ofRawBatchRead],
  ["RawScan", ofRawScan]
])

/**
 * Marks a "reply too large" error as RaftEntryTooLarge. That is the only region error that all of TiKV's clients report
 * with its message, instead of retrying.
 */
export const markIfTooLarge = (response: object): void => {
  const { regionError } = response as Response
  if (regionError?.message.startsWith(REPLY_TOO_LARGE) !== true) return
  Object.assign(regionError, { raftEntryTooLarge: { regionId: 0, entrySize: 0 } })
}

/**
 * Wraps the `reply` of a unary call, so that the call fails instead of sending a response that the client would
 * misread.
 */
export const replyForClient = <Sent>(methodName: string, call: Call, reply: Reply<Sent>): Reply<Sent> => {
  if (isOwnClient(call)) return reply
  const statusOf = byMethod.get(methodName)
  const library = statusOf && libraryOf(call)
  return {
    send: (response) => {
      markIfTooLarge(response as object)
      // The responses of all methods in `byMethod` have this shape.
      const status = library && statusOf?.(response as Response, library)
      if (status === undefined) reply.send(response)
      else reply.fail(status.code, status.message)
    },
    fail: (code, message, notStarted) => reply.fail(code, message, notStarted)
  }
}

/**
 * Replaces a reply that client-go would misread on a BatchCommands stream. A gRPC status is not an option there,
 * because it would fail all other commands too.
 *
 * An undetermined commit becomes undefined, a response without a oneof member, which client-go treats as a failed RPC.
 * A refused raw read becomes RaftEntryTooLarge, the only region error that client-go reports with its message instead
 * of retrying.
 */
export const batchReplyForGo = (reply: BatchReply): BatchReply | undefined => {
  switch (reply.case) {
    case "prewrite":
    case "commit":
      return ofCommit(reply.value, "grpc-go") === undefined ? reply : undefined
    case "rawBatchGet":
    case "rawBatchScan":
    case "rawScan": {
      const message = refusalIn(reply.value)
      if (message === undefined) return reply
      const regionError = errorpb.Error.create({ message, raftEntryTooLarge: { regionId: 0, entrySize: 0 } })
      return reply.case === "rawBatchGet"
        ? { case: reply.case, value: { regionError, pairs: [], cut: undefined } }
        : { case: reply.case, value: kvrpcpb.RawScanResponse.create({ regionError }) }
    }
    default:
      return reply
  }
}
