/**
 * RawCompareAndSwap writes a value only if the current value equals the expected one. It returns the previous value in
 * either case. With `delete`, it removes the key instead. command/AtomicWrites.ts explains why the comparison stays
 * true until the write is applied.
 */
import { EMPTY, equalBytes, kvrpcpb, services } from "@reefkv/wire"
import type { Command } from "../command/Command.ts"
import { checkValue } from "../command/sizeLimits.ts"
import { acceptRequest, checkKey, checkTtl } from "./checks.ts"
import { deleteEntry, liveValue, putEntry, toStoredKey } from "./entries.ts"

export const rawCompareAndSwap: Command<kvrpcpb.RawCASRequest, kvrpcpb.RawCASResponse> = {
  method: services.Tikv.methods.RawCompareAndSwap,
  needs: ({ key }) => ({ right: "write", keys: [key] }),
  regionError: (regionError) => kvrpcpb.RawCASResponse.create({ regionError }),
  refused: (error) => kvrpcpb.RawCASResponse.create({ error }),
  plan: (request, env, reservation) => {
    const { config } = env
    const { context, key, ttl, value } = request
    const wrong = checkKey(config, context, key) ?? checkValue(config, value) ?? checkTtl(config, ttl)
    const cf = acceptRequest(config, request, wrong)
    if (typeof cf !== "string") {
      return { type: "answer", reply: kvrpcpb.RawCASResponse.create({ error: cf.refused }) }
    }
    const storedKey = toStoredKey(config.apiVersion, key)
    const expected = request.previousNotExist ? undefined : request.previousValue
    // Build the write before waiting for the latch, so that its TTL starts when the request arrives, as for a put.
    const write = request.delete
      ? deleteEntry(env, cf, key)
      : putEntry(env, cf, key, value, ttl, context?.regionId ?? 0)
    return {
      type: "atomic",
      keys: [storedKey],
      run: (view) => {
        const current = liveValue(config.apiVersion, view.get(cf, storedKey), env.nowSeconds())?.value
        const succeed =
          expected === undefined || current === undefined ? expected === current : equalBytes(expected, current)
        const reply = kvrpcpb.RawCASResponse.create({
          succeed,
          previousNotExist: current === undefined,
          previousValue: current ?? EMPTY
        })
        const hasMemory = reservation?.take(reply.previousValue.length) ?? true
        return { writes: succeed && hasMemory ? [write] : [], reply }
      }
    }
  }
}
