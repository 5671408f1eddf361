/** Short spellings for keys and regions. */
import { metapb } from "@reefkv/wire"

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
export const text = (value: Uint8Array | undefined): string | undefined =>
  value === undefined ? undefined : new TextDecoder().decode(value)

export const regionOf = (
  id: number,
  start: string,
  end: string,
  peers: ReadonlyArray<number> = [1],
  epoch: Partial<metapb.RegionEpoch> = {}
): metapb.Region =>
  metapb.Region.create({
    id,
    startKey: bytes(start),
    endKey: bytes(end),
    regionEpoch: { confVer: 1, version: 1, ...epoch },
    peers: peers.map((storeId) => metapb.Peer.create({ id: id * 100 + storeId, storeId }))
  })
