/**
 * SplitRegion splits a region at the user keys in a client's request, and returns the resulting regions. `isRawKv`
 * decides how the keys are encoded as region bounds. Source: wire contract 4.4; tikv `future_split_region`.
 */

import { compareBytes, equalBytes, kvrpcpb, regionError, SPLIT_KEYS_MAX, services, toRegionKey } from "@reefkv/wire"
import type { Command } from "../command/Command.ts"
import { roundedRegions } from "../command/roundedBounds.ts"
import { checkBoundSizes } from "../command/sizeLimits.ts"

export const splitRegion: Command<kvrpcpb.SplitRegionRequest, kvrpcpb.SplitRegionResponse> = {
  method: services.Tikv.methods.SplitRegion,
  needs: () => ({ right: "admin" }),
  regionError: (error) => kvrpcpb.SplitRegionResponse.create({ regionError: error }),
  refused: (why) => kvrpcpb.SplitRegionResponse.create({ regionError: regionError.otherRegionError(why) }),
  plan: (request, { config }) => {
    const plain = request.splitKey.length > 0 ? [request.splitKey] : request.splitKeys
    const refuse = (message: string) => {
      const reply = kvrpcpb.SplitRegionResponse.create({ regionError: regionError.otherRegionError(message) })
      return { type: "answer", reply } as const
    }
    if (plain.length === 0 || plain.some((key) => key.length === 0)) {
      return refuse("SplitRegion needs split keys, none of them empty")
    }
    if (plain.length > SPLIT_KEYS_MAX) {
      return refuse(`SplitRegion accepts at most ${SPLIT_KEYS_MAX} split keys, got ${plain.length}`)
    }
    let abort: string | undefined
    for (const key of plain) abort ??= checkBoundSizes(config, key, key)
    // Report a key error rather than a region error, which clients would retry.
    if (abort !== undefined) {
      return {
        type: "answer",
        reply: kvrpcpb.SplitRegionResponse.create({ errors: [kvrpcpb.KeyError.create({ abort })] })
      }
    }
    const mode = request.isRawKv ? "raw" : "txn"
    const splitKeys = plain
      .map((key) => toRegionKey(config.apiVersion, mode, key))
      .sort(compareBytes)
      .filter((key, i, sorted) => i === 0 || !equalBytes(key, sorted[i - 1] ?? key))
    return {
      type: "admin",
      command: { type: "split", splitKeys },
      reply: ({ regions: exact }) => {
        const regions = config.apiVersion === "DUAL" && mode === "txn" ? roundedRegions(exact) : exact
        const [left, right] = regions
        const both = regions.length === 2 ? { left, right } : {}
        return kvrpcpb.SplitRegionResponse.create({ regions: [...regions], ...both })
      }
    }
  }
}
