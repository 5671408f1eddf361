/**
 * One object of a continuous backup's log, and its content, which envelope.ts compresses. docs/internals/formats.md has an example.
 *
 *   length of the head (4 bytes) │ head, as JSON │ changes
 *
 *   a change:  commit timestamp (8) │ length of the key (4) │ length of the value (4), all ones for a delete │ key │ value
 *
 * A block of raw changes is stored as a change with the timestamp 0. Its key is the kind, and its value has the items.
 */

import { Effect, Result, Schema } from "effect"
import { DataKind } from "../common/Kind.ts"
import { seal } from "./envelope.ts"
import { Holder } from "./Holder.ts"

const headOffset = 4
const changeHeadBytes = 16
const deleted = 0xffff_ffff

const Timestamp = Schema.BigIntFromString

const BaseEntry = Schema.Struct({
  timestamp: Timestamp,
  /** The checksum of the base's manifest. */
  sha256: Schema.String,
  /** A checksum of the base's files other than the manifest. It is equal for two bases of the same data. */
  content: Schema.String,
  /** The number of the first log object that can contain a change after the base. */
  firstLog: Schema.Int,
  bytes: Schema.Int,
  items: Schema.Int,
  /** The `ranMs` of the log object that added the base to the catalog. */
  ranMs: Schema.optionalKey(Schema.Int),
  /** The `rawBytes` of the log when the base began. */
  rawBytes: Schema.optionalKey(Schema.Int),
  /** The timestamps of the base's raw copies, oldest first (base/rawCopies.ts). */
  raw: Schema.optionalKey(Schema.Array(Timestamp)),
  /** Set if a gap follows the base: the log continues the base only up to `timestamp`, and `reason` says why. */
  end: Schema.optionalKey(Schema.Struct({ timestamp: Timestamp, reason: Schema.String }))
})
export type BaseEntry = typeof BaseEntry.Type

/** From `fromMs` until `untilMs`, the database's time was `leadMs` ahead of the clock (calendar.ts). */
const Span = Schema.Struct({ fromMs: Schema.Int, untilMs: Schema.Int, leadMs: Schema.Int })
export type Span = typeof Span.Type

const Head = Schema.Struct({
  /** The objects of a log are numbered from 1, without holes. */
  number: Schema.Int,
  /** A random id that all objects of one archive have. */
  log: Schema.String,
  cluster: Schema.String,
  keyspace: Schema.optionalKey(Schema.String),
  /** A random id that a writer chooses at each start. See writer/marks.ts. */
  run: Schema.String,
  holder: Schema.optionalKey(Holder),
  /** The checksum of the previous object; empty in the first object. */
  previous: Schema.String,
  /**
   * The timestamp after which this object's changes begin. It equals the previous object's `to`, except after a gap,
   * where it is higher.
   */
  from: Timestamp,
  /**
   * With this object the log has all changes up to this timestamp. If a transaction is too large for one object, the object ends
   * with changes above `to`. A later writer may write those changes again.
   */
  to: Timestamp,
  /** The total size of the changes in this object and all earlier objects. */
  logBytes: Schema.Int,
  /** The `to` of the newest object with changes of raw keys. Absent until the log has such an object. */
  rawTs: Schema.optionalKey(Timestamp),
  /** Like `logBytes`, for the changes of raw keys. */
  rawBytes: Schema.optionalKey(Schema.Int),
  /** `logBytes` when the newest base began. */
  baseLogBytes: Schema.Int,
  /**
   * When a writer last found that objects were missing. Older objects may then be worth keeping, although no catalog
   * lists them.
   */
  damagedAt: Schema.optionalKey(Timestamp),
  /** The total time for which the writers of this log have run, by their monotonic clocks. */
  ranMs: Schema.optionalKey(Schema.Int),
  /** The history of the database's clock offset, oldest first. It converts timestamps to dates (calendar.ts). */
  spans: Schema.optionalKey(Schema.Array(Span)),
  /** The number of the newest object that has a catalog. */
  catalogAt: Schema.Int,
  /**
   * The catalog: all bases that can be restored, oldest first. It is present only in an object in which it has changed.
   */
  catalog: Schema.optionalKey(Schema.Array(BaseEntry)),
  /**
   * A copy of the previous object's catalog, unless this object has a newer catalog. The copy is used if the previous
   * object is lost. An older catalog would not do, because the lost catalog may have recorded a gap.
   */
  catalogCopy: Schema.optionalKey(Schema.Array(BaseEntry))
})
export type HeadFields = typeof Head.Type

export interface LogHead extends HeadFields {
  readonly sha256: string
}

export interface LogChange {
  readonly commitTs: bigint
  readonly key: Uint8Array
  /** Undefined for a delete. */
  readonly value: Uint8Array | undefined
}

/** New values and deletes of raw keys, encoded like the items of a data file. */
export interface RawBlock {
  readonly kind: DataKind
  readonly items: Uint8Array
}

export interface LogObject extends LogHead {
  /** In the order of their commit timestamps. */
  readonly changes: ReadonlyArray<LogChange>
  /** They take effect at the timestamp `to`. */
  readonly rawChanges: ReadonlyArray<RawBlock>
}

export const rawBytesOf = (blocks: ReadonlyArray<RawBlock>): number =>
  blocks.reduce((sum, { items }) => sum + items.length, 0)

const asChange = ({ items, kind }: RawBlock): LogChange => ({ commitTs: 0n, key: Buffer.from(kind), value: items })

export const encodedBytesOf = ({ key, value }: LogChange): number => changeHeadBytes + key.length + (value?.length ?? 0)

const headText = Schema.fromJsonString(Head)
const encodeHead = Schema.encodeSync(headText)
const decodeHead = Schema.decodeUnknownResult(headText)

export const encodeContent = (
  fields: HeadFields,
  commits: ReadonlyArray<LogChange>,
  rawChanges: ReadonlyArray<RawBlock> = []
): Uint8Array => {
  const changes = commits.concat(rawChanges.map(asChange))
  const head = new TextEncoder().encode(encodeHead(fields))
  let at = headOffset + head.length
  let end = at
  for (const change of changes) end += encodedBytesOf(change)
  const bytes = new Uint8Array(end)
  const view = new DataView(bytes.buffer)
  view.setUint32(0, head.length)
  bytes.set(head, headOffset)
  for (const { commitTs, key, value } of changes) {
    view.setBigUint64(at, commitTs)
    view.setUint32(at + 8, key.length)
    view.setUint32(at + 12, value?.length ?? deleted)
    at += changeHeadBytes
    bytes.set(key, at)
    at += key.length
    if (value === undefined) continue
    bytes.set(value, at)
    at += value.length
  }
  return bytes
}

export const encodeLogObject = (
  fields: HeadFields,
  changes: ReadonlyArray<LogChange>,
  rawChanges: ReadonlyArray<RawBlock> = []
): Effect.Effect<{ readonly head: LogHead; readonly bytes: Uint8Array }> =>
  Effect.map(
    seal(encodeContent(fields, changes, rawChanges), { hasRawChanges: fields.rawTs !== undefined }),
    ({ bytes, sha256 }) => ({ head: { ...fields, sha256 }, bytes })
  )

/**
 * Decodes an object's content. The keys and values of the result are views of `bytes`. A failure is a text that
 * completes a sentence beginning with the object's name.
 */
export const decodeContent = (bytes: Uint8Array, sha256: string): Result.Result<LogObject, string> => {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  const end = bytes.length
  let at = end < headOffset ? end : headOffset + view.getUint32(0)
  const head = decodeHead(new TextDecoder().decode(bytes.subarray(headOffset, at)))
  if (Result.isFailure(head)) return Result.fail("is damaged: its header is not valid")
  const changes: Array<LogChange> = []
  const rawChanges: Array<RawBlock> = []
  while (at + changeHeadBytes <= end) {
    const commitTs = view.getBigUint64(at)
    const keyEnd = at + changeHeadBytes + view.getUint32(at + 8)
    const valueBytes = view.getUint32(at + 12)
    const key = bytes.subarray(at + changeHeadBytes, keyEnd)
    at = valueBytes === deleted ? keyEnd : keyEnd + valueBytes
    const kind = commitTs === 0n ? DataKind.literals.find((name) => Buffer.from(name).equals(key)) : undefined
    if (kind !== undefined) rawChanges.push({ kind, items: bytes.subarray(keyEnd, at) })
    else changes.push({ commitTs, key, value: valueBytes === deleted ? undefined : bytes.subarray(keyEnd, at) })
  }
  if (at !== end) return Result.fail("is damaged: its last change is not complete")
  return Result.succeed({ ...head.success, sha256, changes, rawChanges })
}
