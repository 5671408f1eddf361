/** Builds the error of a failed call, and classifies errors of gRPC for the Dispatcher. */

import { GrpcCode, type GrpcError, isDenial } from "@reefkv/rpc"
import { isOverLimit, printable, type StoreId, timeoutText } from "@reefkv/wire"
import { isNotConnected, isUnknownHost } from "../contract/grpcTexts.ts"
import { KvError, type KvErrorCode, type KvErrorReason } from "../contract/KvError.ts"
import type { TokenOutage } from "../contract/tokenOutage.ts"
import { unreachableStores } from "../contract/unreachable.ts"
import type { Call } from "./Call.ts"
import type { Command, RegionReply } from "./Command.ts"
import type { Locator } from "./Locator.ts"

/** Added to the message if the outcome of a write is not known. */
export const mayBeApplied = "the write may have been applied or not, so read before you write again"
/** A read proves nothing about a raw write, because no timestamp limits when a store applies it. */
const mayStillBeApplied = "the write may have been applied or not, and can still be applied after a later read"
/** Enough for a row's key with a collection's name and three UUIDs. */
const SHOWN_BYTES_MAX = 160

/** Returns the command's name as users know it, such as `batchGet` for `rawBatchGet`. */
const nameOf = ({ name }: Command<RegionReply>): string => name.replace(/^raw(.)/, (_, first) => first.toLowerCase())

const shown = (key: Uint8Array): string =>
  key.length <= SHOWN_BYTES_MAX
    ? `"${printable(key)}"`
    : `"${printable(key.subarray(0, SHOWN_BYTES_MAX))}…" (${key.length} bytes)`

/** Describes a call for an error message, as in `batchGet of "a"`. */
const callText = (command: Command<RegionReply>): string => {
  const where = command.key.length === 0 ? "" : ` ${command.before ? "below" : "of"} ${shown(command.key)}`
  return `${nameOf(command)}${where}`
}

export const failureOf = (
  { command, uncertain }: Call,
  because: KvErrorReason,
  what: string,
  code?: KvErrorCode,
  outage?: TokenOutage
): KvError => {
  // An earlier attempt may have been applied, whatever the last error is.
  const reason = uncertain ? "undetermined" : because
  const advice =
    reason === "undetermined" ? `; ${command.name.startsWith("raw") ? mayStillBeApplied : mayBeApplied}` : ""
  return new KvError({
    reason,
    code,
    message: `${callText(command)}: ${what}${advice}`,
    ...(outage && { cause: outage })
  })
}

/** Withdraws the last attempt of a call whose time is over, and returns a text that says what the call was waiting for. */
export const endAtDeadline = (
  call: Call,
  locator: Locator,
  isEmbedded: boolean,
  hasAnswered?: (id: StoreId) => boolean
): string => {
  const isQueued = call.ticket !== undefined
  // The store counts as silent if it has never answered on this lane. A pending unary call, which has a fiber instead
  // of a lane, counts too.
  const isSilent = call.fiber !== undefined || (isQueued && call.lane?.heard === 0)
  if (isSilent && call.unreached?.has(call.peer?.storeId ?? 0) !== true) call.noteUnreached()
  if (call.region === undefined && call.trouble === "") call.trouble = locator.waitsFor
  if (!call.abandonAttempt() && isQueued && call.trouble === "") {
    call.trouble = `store ${call.peer?.storeId} is slow: the request was still waiting to be sent`
  }
  const unreached = [...(call.unreached?.values() ?? [])]
  const last = call.trouble === "" || unreached.includes(call.trouble) ? "" : `; last: ${call.trouble}`
  const tried = call.attempts === 1 ? "1 attempt" : `${call.attempts} attempts`
  // Leave out the advice about addresses for an embedded store, which has no address to correct.
  const stores =
    call.unreached === undefined || unreached.length === 0
      ? ""
      : `: ${isEmbedded ? "the store did not answer" : unreachableStores(call.unreached, hasAnswered)}`
  return `timed out after ${timeoutText(Math.round(call.timeoutMs))} (${tried}${last})${stores}`
}

/** Returns true for an error that every request to this store would get. */
export const isRefusalOfAll = (error: GrpcError): boolean => error.code === GrpcCode.unimplemented || isDenial(error)

/** Returns true if the message was refused for its size, before any of it was read. */
export const isTooLarge = ({ code, message }: GrpcError): boolean =>
  code === GrpcCode.resourceExhausted && isOverLimit(message)

/** Returns true for an error that a retry of this request would get again. */
export const isRefusal = (error: GrpcError): boolean =>
  isRefusalOfAll(error) || error.code === GrpcCode.invalidArgument || error.code === GrpcCode.failedPrecondition

/**
 * Returns true if the request was certainly not executed: the store refused to start the call, or no connection was
 * established. grpc-js uses the same code for a connection that was lost later, so only the text distinguishes the two.
 * If that text changes in a later version, a write is treated as possibly sent, which is safe.
 */
export const neverSent = (error: GrpcError | undefined): boolean =>
  error?.notStarted === true ||
  (error?.code === GrpcCode.unavailable && (isNotConnected(error) || isUnknownHost(error)))
