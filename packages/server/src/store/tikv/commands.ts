/**
 * Runs one command of a BatchCommands message. The reply has the same oneof member as the request. A command that is
 * not served gets an error reply, because a status would end the stream and fail all other commands.
 */

import { RECEIVE_BYTES_MAX } from "@reefkv/rpc"
import type { BatchReply, BatchRequest, ReplyInstead, ScanCaller } from "@reefkv/storage"
import type { Reservation } from "@reefkv/wire"
import { coprocessor, kvrpcpb, requestTooLarge } from "@reefkv/wire"
import type { Client } from "../../access/Client.ts"
import { deniedReply } from "./keyAccess.ts"
import type { RequestContext, TikvCalls } from "./TikvCalls.ts"

export const contextOf = (command: BatchRequest): RequestContext =>
  "context" in command.value ? command.value.context : undefined

/** Calls `respond` exactly once, possibly later. */
export const runCommand = (
  calls: TikvCalls,
  command: BatchRequest,
  bytes: number,
  deadlineMs: number,
  client: Client | undefined,
  reservation: Reservation | undefined,
  caller: ScanCaller,
  respond: (reply: BatchReply) => void
): void => {
  // `delayTime` asks the server to wait, for tests; replying earlier is allowed.
  if (command.case === "empty") respond({ case: "empty", value: { testId: command.value.testId } })
  else if (command.case === "getHealthFeedback") respond({ case: command.case, value: healthFeedback(calls) })
  else {
    const replyInstead = bytes > RECEIVE_BYTES_MAX ? tooLargeReply(bytes) : client && deniedReply(calls, client)
    if (!calls.parts.storage.runBatched(command, deadlineMs, respond, replyInstead, reservation, caller))
      respond(unserved(command.case))
  }
}

/** Refuses a command that exceeds the size limit, which is the same as for a unary request. */
const tooLargeReply =
  (bytes: number): ReplyInstead =>
  (command) =>
    command.refused(requestTooLarge(bytes, RECEIVE_BYTES_MAX))

export const healthFeedback = ({ health }: TikvCalls): kvrpcpb.GetHealthFeedbackResponse =>
  kvrpcpb.GetHealthFeedbackResponse.create({ healthFeedback: health.feedback() })

/** The reply to a command that this store does not serve. Clients pass this error to the user and do not retry. */
const unserved = (name: BatchRequest["case"]): BatchReply => {
  const text = `${name} is not served by this store`
  const error = kvrpcpb.KeyError.create({ abort: text })
  switch (name) {
    case "import":
      return { case: name, value: kvrpcpb.ImportResponse.create({ error: text }) }
    case "gc":
      return { case: name, value: kvrpcpb.GCResponse.create({ error }) }
    case "coprocessor":
      return { case: name, value: coprocessor.Response.create({ otherError: text }) }
    case "rawCoprocessor":
      return { case: name, value: kvrpcpb.RawCoprocessorResponse.create({ error: text }) }
    case "flashbackToVersion":
      return { case: name, value: kvrpcpb.FlashbackToVersionResponse.create({ error: text }) }
    case "prepareFlashbackToVersion":
      return { case: name, value: kvrpcpb.PrepareFlashbackToVersionResponse.create({ error: text }) }
    case "broadcastTxnStatus":
      return { case: name, value: {} }
    default:
      throw new Error(`${name} is in the table of commands, but did not run`)
  }
}
