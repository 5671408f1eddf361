/**
 * RawChecksum computes the CRC-64/XZ of each live pair, and returns the XOR of the results. Each CRC covers the key, in
 * the form used in requests, followed by the value.
 */
import { kvrpcpb, RawChecksum, services } from "@reefkv/wire"
import type { Command } from "../command/Command.ts"
import { askedRange } from "../command/Needs.ts"
import { checkApi } from "./checks.ts"
import { storedRanges } from "./storedRange.ts"
import { ChecksumWalk } from "./walks.ts"

export const rawChecksum: Command<kvrpcpb.RawChecksumRequest, kvrpcpb.RawChecksumResponse> = {
  method: services.Tikv.methods.RawChecksum,
  needs: ({ ranges }) => ({ right: "read", ranges: ranges.map((range) => askedRange(range)) }),
  regionError: (regionError) => kvrpcpb.RawChecksumResponse.create({ regionError }),
  refused: (error) => kvrpcpb.RawChecksumResponse.create({ error }),
  plan: ({ algorithm, context, ranges: asked }, env) => {
    const { config } = env
    const refuse = (error: string) =>
      ({ type: "answer", reply: kvrpcpb.RawChecksumResponse.create({ error }) }) as const
    const wrongApi = checkApi(config, context)
    if (wrongApi !== undefined) return refuse(wrongApi)
    if (algorithm !== kvrpcpb.ChecksumAlgorithm.Crc64_Xor) {
      return refuse(`unknown checksum algorithm ${algorithm}; expected Crc64_Xor (0)`)
    }
    const ranges = storedRanges(config, context, asked, false)
    if ("refused" in ranges) return refuse(ranges.refused)
    const sum = new RawChecksum()
    const nowSeconds = env.nowSeconds()
    return {
      type: "walk",
      ranges,
      reverse: false,
      walk: (range) => new ChecksumWalk(config, nowSeconds, range, sum),
      reply: () =>
        kvrpcpb.RawChecksumResponse.create({
          checksum: sum.checksum,
          totalKvs: sum.totalKvs,
          totalBytes: sum.totalBytes
        })
    }
  }
}
