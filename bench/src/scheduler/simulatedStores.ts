/** What the stores of a large, balanced cluster send to their scheduler, as bytes. They have no data and no Raft. */
import { encode, metapb, pdpb } from "@reefkv/wire"
import { keyOf, seedDefault, seededRandom } from "../process/seeded.ts"

export interface Size {
  readonly stores: number
  readonly regions: number
}

const replicas = 3
const regionBytes = 64 * 2 ** 20
const none = new Uint8Array(0)
/** One region in so many has traffic. */
const busyEvery = 10

/** Stores have the ids from 1 on. The first peer of a region leads it. */
export const regionsOf = ({ regions, stores }: Size): ReadonlyArray<metapb.Region> => {
  const random = seededRandom(seedDefault)
  return Array.from({ length: regions }, (_, i) => {
    const id = stores + 1 + i * (replicas + 1)
    const step = 1 + Math.floor(random() * (Math.floor(stores / replicas) - 1))
    return metapb.Region.create({
      id,
      startKey: i === 0 ? none : keyOf(i),
      endKey: i === regions - 1 ? none : keyOf(i + 1),
      regionEpoch: { version: 2, confVer: 2 },
      peers: Array.from({ length: replicas }, (_, at) =>
        metapb.Peer.create({ id: id + 1 + at, storeId: 1 + ((i + at * step) % stores) })
      )
    })
  })
}

export const heartbeatOf = (region: metapb.Region, at: number): Uint8Array =>
  encode(
    pdpb.RegionHeartbeatRequest,
    pdpb.RegionHeartbeatRequest.create({
      region,
      leader: region.peers[0],
      term: 6,
      approximateSize: regionBytes,
      approximateKeys: 200_000,
      keysWritten: at % busyEvery === 0 ? 100 : 0,
      interval: { startTimestamp: 0, endTimestamp: 10 }
    })
  )

export const reportOf = (led: ReadonlyArray<metapb.Region>, ts: bigint): Uint8Array => {
  const ranges = led.map(({ endKey, startKey }) => ({ startKey, endKey, resolvedTs: ts, safeTs: ts }))
  return encode(pdpb.GcReport, pdpb.GcReport.create({ ranges, intervalMs: led.length }))
}
