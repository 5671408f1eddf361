/** Blocks of a backup: parts of a range as bytes that are written to a file as they are. Each comes from one region. */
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
  /** The items are what has changed since the earlier backup, with deleted keys. */
  readonly hasChangesOnly: boolean
  /** For the next backup. */
  readonly mark: backuppb.RegionMark | undefined
  /** What is left of the range. */
  readonly rest: Range | undefined
}

/** An earlier backup of the whole range. */
export interface BlockSince {
  readonly mark: backuppb.RegionMark
  /** 0n for raw keys, and if the stores may have deleted versions since. */
  readonly timestamp: bigint
}

export interface BlockReply extends RegionReply {
  readonly value: backuppb.ReadBlockResponse
}

/** Refuses to read a block from TiKV's stores. A backup scans them instead. */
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

/** `contextOf` adds what the read needs to the context of requests to the region. */
export const blockCommand = (
  codec: KeyCodec,
  range: Range,
  { isRaw, ts }: Pick<backuppb.ReadBlockRequest, "isRaw" | "ts">,
  since: BlockSince | undefined,
  contextOf: (region: CachedRegion) => kvrpcpb.Context = ({ context }) => context
): Command<BlockReply> =>
  unary("readBlock", range.start, { write: false, resend: true }, (call, region, timeoutMs) => {
    const request = backuppb.ReadBlockRequest.create({
      context: contextOf(region),
      ...requestBounds(codec, region, range),
      isRaw,
      ts,
      since: since?.mark,
      sinceTs: since?.timestamp ?? 0n,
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
  { count, hasChangesOnly, items, mark, nextKey }: backuppb.ReadBlockResponse
): Block => {
  const next = nextKey.length > 0 ? own(codec.decodeKey(nextKey)) : region.end
  return { items, count, hasChangesOnly, mark, rest: next.length === 0 ? undefined : nonEmpty(next, range.end) }
}
