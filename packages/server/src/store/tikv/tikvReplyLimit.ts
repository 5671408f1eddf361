/**
 * The size limit of one reply to TiKV's clients. TiKV has no such limit, so its clients cannot retry with fewer pairs,
 * and they treat a short page as the end of a region. They therefore get replies as large as the store's memory allows.
 * ReefKV's own clients of every release keep the store's usual limit, because they shrink their pages when a reply is
 * refused.
 */
import type { MemoryPlan, ReplyLimit } from "@reefkv/wire"

/**
 * The limit as a multiple of the cache size, which gives 192 MiB without the setting `memory`. That fits a whole region
 * of the default size. Such a region can hold up to 150 MiB, because the split check repeats only after 6 MiB of
 * writes, and its 1,440,000 keys add 22 MiB to a reply.
 */
const bytesPerCacheByte = 2
/** The largest message that client-java receives by default (`tikv.grpc.max_frame_size`). */
const bytesMax = 512 * 1024 * 1024

/** Computes the limit for TiKV's clients. It is never below `usualBytes`, the limit for ReefKV's own clients. */
export const tikvReplyLimit = ({ cacheBytes }: MemoryPlan, usualBytes: number): ReplyLimit => {
  const bytes = Math.max(usualBytes, Math.min(bytesMax, bytesPerCacheByte * cacheBytes))
  const remedy =
    bytes < bytesMax ? "raise the store's setting `memory`" : "lower the setting `raftstore.region-max-size`"
  return { bytes, advice: `${remedy}, or ask for fewer pairs at once` }
}
