/**
 * Replaces the replies that TiKV's clients would misread by errors that they report. All other clients get the original.
 *
 *   reply                              client           what the client would do
 *   UndeterminedResult of a commit     Go               retry, and then report a definite failure
 *   a raw read refused in its pair     Go, Java         return the pair as data, and every key as missing
 *   a raw scan refused in its pair     Rust, Python     return the pair as data
 *   a raw scan with a region error     Python           return nothing for that region
 *
 * client-go reports an undetermined commit only after a failed RPC; only its master branch knows the region error. Python's
 * client has the user agent of Rust's, which needs most region errors to retry. So only those that it cannot retry are replaced.
 *
 * Source: client-go `txnkv/transaction/{commit,prewrite}.go` and `rawkv/rawkv.go`; client-java `RegionStoreClient`;
 * client-rust `src/raw/client.rs`.
 */
import { type Call, GrpcCode, type Reply } from "@reefkv/grpc"
import type { BatchReply } from "@reefkv/storage"
import { errorpb, type kvrpcpb, REPLY_TOO_LARGE } from "@reefkv/wire"
import { encodedListOf } from "@reefkv/wire/internal"

/** The gRPC library of a client, as its user agent names it. */
export type GrpcLibrary = "grpc-go" | "grpc-java" | "tonic"
const libraries: ReadonlyArray<GrpcLibrary> = ["grpc-go", "grpc-java", "tonic"]

export const libraryOf = (call: Call): GrpcLibrary | undefined => {
  const agent = call.metadata("user-agent")
  return agent === undefined ? undefined : libraries.find((library) => agent.includes(library))
}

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

/** The text of a raw read's refusal, which is its only pair. */
const refusalIn = (response: Response): string | undefined => {
  const list = encodedListOf(response)
  if (list !== undefined && list.count !== 1) return undefined
  // The encoded list of a raw read holds pairs. Reading the property instead would make the encoder work twice.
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

/** For a unary call: `reply`, but it fails the call instead of sending a response that the client would misread. */
export const replyForClient = <Sent>(methodName: string, call: Call, reply: Reply<Sent>): Reply<Sent> => {
  const statusOf = byMethod.get(methodName)
  const library = statusOf && libraryOf(call)
  if (statusOf === undefined || library === undefined) return reply
  return {
    send: (response) => {
      // The responses of all methods in `byMethod` have this shape.
      const status = statusOf(response as Response, library)
      if (status === undefined) reply.send(response)
      else reply.fail(status.code, status.message)
    },
    fail: (code, message, notStarted) => reply.fail(code, message, notStarted)
  }
}

/**
 * For client-go's BatchCommands stream, where a status would fail all other commands too. The client takes a response without
 * a member (undefined) for a failed RPC. It returns only one region error at once and with its message: RaftEntryTooLarge.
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
        ? { case: reply.case, value: { regionError, pairs: [] } }
        : { case: reply.case, value: { regionError, kvs: [] } }
    }
    default:
      return reply
  }
}
