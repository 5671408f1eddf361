/**
 * The hash by which the replicas of a region are compared at the same applied index; see command/consistency.ts.
 *
 * It covers the region's data in the data column families, and the region itself (range, epoch, peers). It does not cover
 * the `raft` family, whose records differ between replicas. Source: tikv `consistency_check`.
 */

import { crc32 } from "@reefkv/checksum"
import type { EngineError, KeyRange, ReadView } from "@reefkv/engine"
import { encode, metapb, nextKey } from "@reefkv/wire"
import { Effect } from "effect"
import { commonFamilies } from "../contract/DataFamily.ts"
import { readEngine } from "../disk/readEngine.ts"

const hashBytes = 20

/**
 * CRC-32 over families, lengths, keys, values and the region (4 bytes), number of entries (8) and their bytes (8), big-endian.
 * Does not depend on the engine or on `sliceEntries`.
 */
export const hashRegion = Effect.fnUntraced(function* (
  view: ReadView,
  region: metapb.Region,
  sliceEntries: number,
  dataFamilies = commonFamilies
): Effect.fn.Return<Uint8Array, EngineError> {
  const hash = new RegionHash()
  const range: KeyRange = { start: region.startKey, end: region.endKey }
  for (let family = 0; family < dataFamilies.length; family++) {
    let from: Uint8Array | undefined = range.start
    while (from !== undefined) {
      const start: Uint8Array = from
      from = yield* readEngine(() => {
        let visited = 0
        let last: Uint8Array | undefined
        view.scan(dataFamilies[family]!, { start, end: range.end, limit: sliceEntries }, (key, value) => {
          hash.add(family, key, value)
          visited += 1
          last = key
        })
        return visited < sliceEntries || last === undefined ? undefined : nextKey(last)
      })
      yield* Effect.yieldNow
    }
  }
  return hash.finish(region)
})

class RegionHash {
  private crc = 0
  private entries = 0
  private bytes = 0
  private readonly lengths = new Uint8Array(9)
  private readonly lengthsView = new DataView(this.lengths.buffer)

  add(family: number, key: Uint8Array, value: Uint8Array): void {
    this.lengths[0] = family
    this.lengthsView.setUint32(1, key.length)
    this.lengthsView.setUint32(5, value.length)
    this.crc = crc32(value, crc32(key, crc32(this.lengths, this.crc)))
    this.entries += 1
    this.bytes += key.length + value.length
  }
  finish(region: metapb.Region): Uint8Array {
    const hash = new Uint8Array(hashBytes)
    const view = new DataView(hash.buffer)
    view.setUint32(0, crc32(encode(metapb.Region, region), this.crc))
    view.setBigUint64(4, BigInt(this.entries))
    view.setBigUint64(12, BigInt(this.bytes))
    return hash
  }
}
