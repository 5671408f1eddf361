import { isVoter, type metapb, type StoreId } from "@reefkv/wire"

/** True if the region has a voter on this store, and on no other. */
export const isOnlyVoter = ({ peers }: metapb.Region, storeId: StoreId): boolean =>
  peers.some(isVoter) && peers.every((peer) => isVoter(peer) === (peer.storeId === storeId))
