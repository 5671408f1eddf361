/**
 * RawDeleteRange deletes `[startKey, endKey)`, which must lie within one region. An empty `endKey` means the end of the
 * region.
 */
import { compareBytes, type kvrpcpb, services } from "@reefkv/wire"
import type { Command } from "../command/Command.ts"
import { askedRange } from "../command/Needs.ts"
import { acceptRequest } from "./checks.ts"
import { refusedWrite, writeRefused, writeRegionError, written } from "./planWrites.ts"
import { storedRange } from "./storedRange.ts"

export const rawDeleteRange: Command<kvrpcpb.RawDeleteRangeRequest, kvrpcpb.RawDeleteRangeResponse> = {
  method: services.Tikv.methods.RawDeleteRange,
  needs: (request) => ({ right: "write", ranges: [askedRange(request)] }),
  regionError: writeRegionError,
  refused: writeRefused,
  plan: (request, { config }) => {
    const { context, endKey: end, startKey: start } = request
    const range = storedRange(config, context, { start, end })
    const cf = acceptRequest(config, request, "refused" in range ? range.refused : undefined)
    if (typeof cf !== "string") return refusedWrite(cf.refused)
    if ("refused" in range) return refusedWrite(range.refused)
    const isEmpty = range.end.length > 0 && compareBytes(range.start, range.end) === 0
    if (isEmpty) return { type: "answer", reply: written }
    return { type: "write", writes: [{ type: "deleteRange", cf, ...range }], reply: written }
  }
}
