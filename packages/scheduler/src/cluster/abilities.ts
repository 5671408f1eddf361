/** The capabilities that stores report. Stores of earlier releases, and TiKV, report none. */
import type { metapb } from "@reefkv/wire"
import { isTombstone, type StoreInfo } from "./StoreInfo.ts"

/**
 * Both the registration and the last heartbeat must report an ability. Either one alone may come from a newer release
 * that ran the store earlier.
 */
export const abilitiesOf = ({ run, stats }: StoreInfo): metapb.StoreAbilities | undefined =>
  run?.abilities && stats?.run?.abilities

/**
 * A store that does not support merges would halt at the first merge. That includes a store that is silent now and
 * returns later.
 */
export const whyStoresCannotMerge = (stores: ReadonlyArray<StoreInfo>): string | undefined => {
  const unable = stores.find((store) => !isTombstone(store) && abilitiesOf(store)?.canMerge !== true)
  if (unable === undefined) return undefined
  return unable.stats === undefined
    ? `store ${unable.meta.id} has sent no heartbeat yet, and may run a release that cannot merge regions`
    : `store ${unable.meta.id} runs a release that cannot merge regions: upgrade it`
}
