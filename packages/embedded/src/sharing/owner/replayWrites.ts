/**
 * Replays the guests' writes that the previous owner had begun (WriteLog.ts). No other request runs meanwhile, so
 * applying a write twice is safe.
 */

import type { KvError, PutOptions, RawClientService } from "@reefkv/client"
import { decode, EMPTY, equalBytes, type KeyCodec, kvrpcpb, mapKey, tikvpb } from "@reefkv/wire"
import { Effect } from "effect"
import { clientsOfPart, formOf, type StorePart } from "../../inProcess/StorePart.ts"
import type { WriteOutcome } from "../protocol/messages.ts"
import type { BegunWrite, WriteLog } from "./WriteLog.ts"

/** The number of writes to different keys that are replayed concurrently, so that they share a sync. */
const writesAtOnce = 256

interface Replay {
  /** The keys that the write changes. Undefined for a range deletion. */
  readonly keys: ReadonlyArray<Uint8Array> | undefined
  readonly run: Effect.Effect<WriteOutcome, KvError>
}

const optionsOf = (cf: string, ttlSeconds = 0): PutOptions => ({
  ...(cf === "" ? {} : { columnFamily: cf }),
  ...(ttlSeconds === 0 ? {} : { ttlSeconds })
})

/**
 * Replays a compare-and-swap whose comparison has already succeeded once. The key must now have either the expected or
 * the new value. Any other value comes from a racing put, and makes the outcome unknown.
 */
const replaySwap = (raw: RawClientService, codec: KeyCodec, request: kvrpcpb.RawCASRequest): Replay => {
  const { cf, previousNotExist, previousValue, ttl, value } = request
  const key = codec.decodeKey(request.key)
  const swap = raw.compareAndSwap(key, previousNotExist ? undefined : previousValue, value, optionsOf(cf, ttl))
  const run = Effect.map(swap, ({ previous, swapped }) =>
    swapped || (previous !== undefined && equalBytes(previous, value)) ? "applied" : "unknown"
  )
  return { keys: [key], run }
}

/**
 * Builds the replay of a recorded write. It goes through the client, because the regions may have split or merged
 * since.
 */
const replayOf = (raw: RawClientService, codec: KeyCodec, { isSwap, request }: BegunWrite): Replay => {
  const bytes = new Uint8Array(Buffer.from(request, "base64"))
  if (isSwap) return replaySwap(raw, codec, decode(kvrpcpb.RawCASRequest, bytes))
  const { cmd } = decode(tikvpb.BatchCommandsRequest_Request, bytes)
  const replay = (keys: Replay["keys"], write: Effect.Effect<void, KvError>): Replay => ({
    keys,
    run: Effect.as(write, "applied")
  })
  // Keep the source, so that the store refuses the write of a replaced restore here too.
  const fence = { source: cmd?.value && "context" in cmd.value ? cmd.value.context?.requestSource : undefined }
  const put = (pairs: ReadonlyArray<{ key: Uint8Array; value: Uint8Array }>, options: PutOptions): Replay => {
    const entries = pairs.map(({ key, value }) => [codec.decodeKey(key), value] as const)
    const keys = entries.map(([key]) => key)
    return replay(keys, raw.batchPut(entries, { ...options, ...fence }))
  }
  const remove = (requestKeys: ReadonlyArray<Uint8Array>, cf: string): Replay => {
    const keys = requestKeys.map((key) => codec.decodeKey(key))
    return replay(keys, raw.batchDelete(keys, { ...optionsOf(cf), ...fence }))
  }
  switch (cmd?.case) {
    case "rawPut":
      return put([cmd.value], optionsOf(cmd.value.cf, cmd.value.ttl))
    case "rawBatchPut":
      return put(cmd.value.pairs, optionsOf(cmd.value.cf, cmd.value.ttls[0]))
    case "rawDelete":
      return remove([cmd.value.key], cmd.value.cf)
    case "rawBatchDelete":
      return remove(cmd.value.keys, cmd.value.cf)
    case "rawDeleteRange": {
      const { cf, endKey, startKey } = cmd.value
      const isOpen = equalBytes(endKey, codec.encodeRange({ start: EMPTY, end: EMPTY }).end)
      const range = { start: codec.decodeKey(startKey), ...(isOpen ? {} : { end: codec.decodeKey(endKey) }) }
      return replay(undefined, raw.deleteRange(range, optionsOf(cf)))
    }
    default:
      return { keys: [], run: Effect.succeed("unknown") }
  }
}

/** Replays all begun writes of the log, and records their outcomes. `part` must be the part with the raw keys. */
export const replayWrites = Effect.fnUntraced(function* (log: WriteLog, part: StorePart) {
  const begun = log.begun()
  if (begun.length === 0) return
  const { raw } = yield* clientsOfPart(part, {})
  const { rawCodec } = formOf(part)
  const together: Array<Effect.Effect<void>> = []
  const touched = new Set<string>()
  const flush = Effect.suspend(() => {
    touched.clear()
    return Effect.all(together.splice(0), { concurrency: writesAtOnce, discard: true })
  })
  for (const write of begun) {
    const { keys, run } = replayOf(raw, rawCodec, write)
    const names = keys?.map(mapKey)
    if (names === undefined || names.some((name) => touched.has(name))) yield* flush
    // The guest reports a write that fails here as `undetermined`.
    together.push(Effect.match(run, { onSuccess: write.end, onFailure: () => write.end("unknown") }))
    if (names === undefined) yield* flush
    else for (const name of names) touched.add(name)
  }
  yield* flush
}, Effect.scoped)
