/** Reads the blocks of a backup. A block is a part of a range from one region, already encoded for the backup file. */
import { backuppb, EMPTY, type KeyCodec, type kvrpcpb, services } from "@reefkv/wire"
import { Effect } from "effect"
import { nonEmpty } from "../contract/arguments.ts"
import { own } from "../contract/Bytes.ts"
import { KvError } from "../contract/KvError.ts"
import { type Range, requestBounds } from "../contract/keys.ts"
import { type Command, type RegionReply, unary } from "../routing/Command.ts"
import type { Routing } from "../routing/makeRouting.ts"
import type { CachedRegion } from "../routing/RegionCache.ts"
import { learnAbility } from "../servers/abilities.ts"

export interface Block {
  /** Keys and values, as `decodeItems` reads them. */
  readonly items: Uint8Array
  readonly count: number
  /** True if the items are only the changes since the earlier backup, including deleted keys. */
  readonly hasChangesOnly: boolean
  /** The region's position when the block was read, which the next incremental backup sends back. */
  readonly mark: backuppb.RegionMark | undefined
  /** True if the store has proven that its data continues the history of the earlier backup's mark. */
  readonly continuesMark: boolean
  /** True if the store has proven that it lacks log entries from before that mark, as an older copy does. */
  readonly hasLostMark: boolean
  /** The part of the range that remains to be read after this block. */
  readonly rest: Range | undefined
}

/** Identifies an earlier backup of the whole range, on which an incremental backup builds. */
export interface BlockSince {
  readonly mark: backuppb.RegionMark
  /**
   * The timestamp of the earlier backup. It is 0n for raw keys, and if the stores may have garbage-collected versions
   * since then.
   */
  readonly timestamp: bigint
  /** Asks for the raw keys that were written since the mark. Without it, any raw write makes the store send all keys. */
  readonly wantsRawChanges?: boolean
}

export interface BlockReply extends RegionReply {
  readonly value: backuppb.ReadBlockResponse
}

/** Runs `read` if the stores support backup blocks, and fails on TiKV. A backup of TiKV uses scans instead. */
export const ifServed = <A>(routing: Routing, read: Effect.Effect<A, KvError>): Effect.Effect<A, KvError> =>
  Effect.flatMap(
    learnAbility(routing, "backupBlocks", routing.runner.nowMs() + routing.settings.timeoutMs),
    (isServed) =>
      isServed
        ? read
        : Effect.fail(
            new KvError({ reason: "refused", message: "readBlock: only ReefKV's stores serve it; use a scan" })
          )
  )

/**
 * Builds the ReadBlock command. `contextOf` returns the request's context for a region, and can add read options to it.
 */
export const blockCommand = (
  codec: KeyCodec,
  range: Range,
  { isRaw, ts }: Pick<backuppb.ReadBlockRequest, "isRaw" | "ts">,
  since: BlockSince | undefined,
  contextOf: (region: CachedRegion) => kvrpcpb.Context = ({ context }) => context
): Command<BlockReply> =>
  unary("readBlock", range.start, { write: false, resend: true, sendsClock: isRaw }, (call, region, timeoutMs) => {
    const request = backuppb.ReadBlockRequest.create({
      context: contextOf(region),
      ...requestBounds(codec, region, range),
      isRaw,
      ts,
      since: since?.mark,
      sinceTs: since?.timestamp ?? 0n,
      wantsRawChanges: since?.wantsRawChanges ?? false,
      keyPrefixBytes: codec.encodeKey(EMPTY).length
    })
    return Effect.map(call(services.Backup.methods.ReadBlock, request, timeoutMs), (value) => ({
      regionError: value.regionError,
      value
    }))
  })

export const blockOf = (
  codec: KeyCodec,
  range: Range,
  region: CachedRegion,
  { continuesMark, count, hasChangesOnly, hasLostMark, items, mark, nextKey }: backuppb.ReadBlockResponse
): Block => {
  const next = nextKey.length > 0 ? own(codec.decodeKey(nextKey)) : region.end
  const rest = next.length === 0 ? undefined : nonEmpty(next, range.end)
  return { items, count, hasChangesOnly, mark, continuesMark, hasLostMark, rest }
}
