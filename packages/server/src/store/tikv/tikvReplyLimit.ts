/**
 * The size limit of one reply, which depends on the client. TiKV has none, so its clients cannot ask again for fewer pairs,
 * and they take a short page for the end of a region. They get as much as the store's memory allows. ReefKV's own clients
 * of every release keep the store's usual limit, because they shrink their pages when a reply is refused.
 */
import type { MemoryPlan } from "@reefkv/wire/internal/memory"
import type { ReplyLimit } from "@reefkv/wire/internal/replies"

/**
 * 192 MiB without the setting `memory`. A region of the default size rests at up to 150 MiB, because the split check
 * repeats only after 6 MiB of writes, and its 1,440,000 keys count 22 MiB more in a reply.
 */
const bytesPerCacheByte = 2
/** The largest message that client-java receives by default (`tikv.grpc.max_frame_size`). */
const bytesMax = 512 * 1024 * 1024

/** It is never below `usualBytes`, the limit of ReefKV's own clients. */
export const tikvReplyLimit = ({ cacheBytes }: MemoryPlan, usualBytes: number): ReplyLimit => {
  const bytes = Math.max(usualBytes, Math.min(bytesMax, bytesPerCacheByte * cacheBytes))
  const remedy =
    bytes < bytesMax ? "raise the store's setting `memory`" : "lower the setting `raftstore.region-max-size`"
  return { bytes, advice: `${remedy}, or ask for fewer pairs at once` }
}
