/**
 * Reserves memory for unary responses whose size is known only when the handler has its result. A response is encoded
 * only after the memory is reserved.
 */
import { type Reservation, SMALL_REPLY_BYTES, type WaitEnd, waitersText } from "@reefkv/wire"
import { type Call, type Outbound, type Reply, unary } from "./Binding.ts"
import { GrpcCode } from "./GrpcStatus.ts"

/**
 * Like `unary`, but a large response waits until memory for its encoding is reserved. Use it for responses that only
 * refer to data that the server holds in memory anyway, so that waiting costs no extra memory.
 */
export const reservedUnary: typeof unary = (method, handler) =>
  unary(method, (request, reply, call) => {
    const send: typeof reply.send = (response) => {
      const bytes = bytesIn(response)
      const reservation = bytes > SMALL_REPLY_BYTES ? call.replies?.reserve() : undefined
      const sendNow = (): void => {
        reservation?.release()
        reply.send(response)
      }
      if (reservation === undefined || reservation.take(bytes)) sendNow()
      else awaitMemory(reservation, call, reply, sendNow)
    }
    return handler(request, { send, fail: reply.fail }, call)
  })

/**
 * Runs a read that `forward` sends to another server, and reserves memory for its response. If memory is short, the
 * response is discarded, and the read is sent again once the memory is reserved.
 */
export const forwardedRead = <Response>(
  call: Call,
  reply: Reply<Response>,
  forward: (reply: Reply<Response>) => Outbound
): Outbound => {
  const reservation = call.replies?.reserveForwarded()
  if (reservation === undefined) return forward(reply)
  const reserving: Reply<Response> = {
    send: (response) => {
      if (reservation.take(bytesIn(response))) {
        reservation.release()
        reply.send(response)
      } else awaitMemory(reservation, call, reply, again)
    },
    fail: (code, message, notStarted) => {
      reservation.release()
      reply.fail(code, message, notStarted)
    }
  }
  const again = (): void => {
    current = forward(reserving)
  }
  let current = forward(reserving)
  return { ...current, cancelled: () => current.cancelled?.() }
}

const awaitMemory = (
  reservation: Reservation,
  call: Call,
  reply: Pick<Reply<unknown>, "fail">,
  go: () => void
): void => {
  const { deadlineEpochMs = Number.POSITIVE_INFINITY } = call
  const resume = (end: WaitEnd): void => {
    if (end === "ready") go()
    else if (end === "late")
      reply.fail(GrpcCode.deadlineExceeded, "timed out while waiting for memory for the response")
    else reply.fail(GrpcCode.resourceExhausted, waitersText)
  }
  reservation.wait(resume, () => Date.now() > deadlineEpochMs)
}

/** The estimated size of a field's tag and length, or of a numeric field. */
const fieldBytes = 4

/** The approximate size of a message when it is encoded. */
const bytesIn = (value: unknown): number => {
  if (typeof value === "string") return fieldBytes + value.length
  if (typeof value !== "object" || value === null) return fieldBytes
  if (ArrayBuffer.isView(value)) return fieldBytes + value.byteLength
  let bytes = fieldBytes
  for (const part of Array.isArray(value) ? value : Object.values(value)) bytes += bytesIn(part)
  return bytes
}
