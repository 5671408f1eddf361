/** The steps of a guest's raw write that the owner records in the WriteLog. */
import { rawCompareAndSwap } from "@reefkv/storage"
import type { errorpb } from "@reefkv/wire"
import type { WriteOutcome } from "../protocol/messages.ts"
import type { BegunWrite } from "./WriteLog.ts"

export const begunWrite = (isSwap: boolean, request: Uint8Array): BegunWrite => ({
  isSwap,
  request: Buffer.from(request.buffer, request.byteOffset, request.length).toString("base64")
})

interface WriteReply {
  readonly regionError?: errorpb.Error | undefined
  readonly error?: unknown
}

/** Derives the outcome of a raw write from its response. */
export const outcomeOf = (response: object | undefined): WriteOutcome => {
  const reply: WriteReply | undefined = response
  if (reply === undefined || reply.regionError?.undeterminedResult !== undefined) return "unknown"
  return reply.regionError === undefined && !reply.error ? "applied" : "not-applied"
}

/**
 * A compare-and-swap that asks `mayWrite` before it writes. The callback runs under the key's latch, and only if the
 * comparison has succeeded. A failed comparison changes nothing, and so needs no record.
 */
export const guardedSwap = (mayWrite: () => boolean): typeof rawCompareAndSwap => ({
  ...rawCompareAndSwap,
  plan: (request, env) => {
    const plan = rawCompareAndSwap.plan(request, env)
    if (plan.type !== "atomic") return plan
    const run: typeof plan.run = (view, bounds) => {
      const outcome = plan.run(view, bounds)
      if (outcome.writes.length === 0 || mayWrite()) return outcome
      return { writes: [], reply: rawCompareAndSwap.refused("the connection of the guest has ended") }
    }
    return { ...plan, run }
  }
})
