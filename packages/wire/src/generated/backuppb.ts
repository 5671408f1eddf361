/**
 * Generated from proto/backuppb.proto by `bun run generate`; do not edit.
 *
 * ReefKV's own: reads ranges for backups, as bytes that can be written to a file as they are.
 * docs/internals/decisions/0024-backups.md
 */

import type { Codec } from "../codec/Codec.ts"
import { EMPTY, type Reader } from "../codec/Reader.ts"
import type { Writer } from "../codec/Writer.ts"
import * as errorpb from "./errorpb.ts"
import * as kvrpcpb from "./kvrpcpb.ts"
import * as metapb from "./metapb.ts"

/** How far the stop of a node with a continuous backup has come. The steps from Leave on follow each other. */
export const StopStep = {
  /** Changes nothing. */
  Ask: 0,
  /** The node has started again. */
  Return: 1,
  Leave: 2,
  /** The store refuses new writes. Prewritten transactions can commit. */
  StopNew: 3,
  StopAll: 4,
  /** The backup has all writes. */
  Seal: 5
} as const
/** Open, as in proto3: a newer peer may send a number that has no name here. */
export type StopStep = (typeof StopStep)[keyof typeof StopStep] | (number & {})

/** How much of a region's log was in the data that a backup read. */
export interface RegionMark {
  regionId: number
  regionEpoch: metapb.RegionEpoch | undefined
  /** The last entry that was applied when the backup began to read the region. */
  index: number
  /** The region had newer versions at that time than the backup's timestamp. */
  hasNewer: boolean
  /** A position that covers every write that the backup has read. It identifies the history to which `index` belongs. */
  seen: metapb.LogPosition | undefined
}

function makeRegionMark(partial: Partial<RegionMark> = {}): RegionMark {
  return {
    regionId: partial.regionId ?? 0,
    regionEpoch: partial.regionEpoch,
    index: partial.index ?? 0,
    hasNewer: partial.hasNewer ?? false,
    seen: partial.seen
  }
}

export function writeRegionMark(m: RegionMark, w: Writer): void {
  if (m.seen !== undefined) {
    const start = w.mark()
    metapb.writeLogPosition(m.seen, w)
    w.lengthSince(start)
    w.tag(42)
  }
  if (m.hasNewer) {
    w.bool(m.hasNewer)
    w.tag(32)
  }
  if (m.index !== 0) {
    w.uint53(m.index)
    w.tag(24)
  }
  if (m.regionEpoch !== undefined) {
    const start = w.mark()
    metapb.writeRegionEpoch(m.regionEpoch, w)
    w.lengthSince(start)
    w.tag(18)
  }
  if (m.regionId !== 0) {
    w.uint53(m.regionId)
    w.tag(8)
  }
}

export function readRegionMark(r: Reader, end: number): RegionMark {
  const m: RegionMark = {
    regionId: 0,
    regionEpoch: undefined,
    index: 0,
    hasNewer: false,
    seen: undefined
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.regionId = r.uint53()
        break
      case 18: {
        const to = r.enter()
        m.regionEpoch = metapb.readRegionEpoch(r, to)
        r.leave(to)
        break
      }
      case 24:
        m.index = r.uint53()
        break
      case 32:
        m.hasNewer = r.bool()
        break
      case 42: {
        const to = r.enter()
        m.seen = metapb.readLogPosition(r, to)
        r.leave(to)
        break
      }
      default:
        r.unknown(tag, "backuppb.RegionMark", [1, 2, 3, 4, 5])
    }
  }
  return m
}

export const RegionMark: Codec<RegionMark> = {
  name: "backuppb.RegionMark",
  create: makeRegionMark,
  encode: writeRegionMark,
  decode: readRegionMark
}

export interface ReadBlockRequest {
  context: kvrpcpb.Context | undefined
  /** Keys in the form of other requests. */
  startKey: Uint8Array
  endKey: Uint8Array
  isRaw: boolean
  /** Transactional keys are read at it. Unless it is 0, the store checks its pages once for this backup. */
  ts: bigint
  /** The mark of an earlier backup of the whole range, if only changes since then are wanted. */
  since: RegionMark | undefined
  /** The timestamp of that backup, if no garbage was collected since: otherwise deleted keys have no versions. */
  sinceTs: bigint
  /** The first bytes of each key that the items leave out: the keyspace. */
  keyPrefixBytes: number
  /**
   * With `since`: the client accepts the raw keys that were written since, in place of all keys. Without this field,
   * `has_changes_only` means that no raw key has changed.
   */
  wantsRawChanges: boolean
}

function makeReadBlockRequest(partial: Partial<ReadBlockRequest> = {}): ReadBlockRequest {
  return {
    context: partial.context,
    startKey: partial.startKey ?? EMPTY,
    endKey: partial.endKey ?? EMPTY,
    isRaw: partial.isRaw ?? false,
    ts: partial.ts ?? 0n,
    since: partial.since,
    sinceTs: partial.sinceTs ?? 0n,
    keyPrefixBytes: partial.keyPrefixBytes ?? 0,
    wantsRawChanges: partial.wantsRawChanges ?? false
  }
}

export function writeReadBlockRequest(m: ReadBlockRequest, w: Writer): void {
  if (m.wantsRawChanges) {
    w.bool(m.wantsRawChanges)
    w.tag(72)
  }
  if (m.keyPrefixBytes !== 0) {
    w.uint32(m.keyPrefixBytes)
    w.tag(64)
  }
  if (m.sinceTs !== 0n) {
    w.uint64(m.sinceTs)
    w.tag(56)
  }
  if (m.since !== undefined) {
    const start = w.mark()
    writeRegionMark(m.since, w)
    w.lengthSince(start)
    w.tag(50)
  }
  if (m.ts !== 0n) {
    w.uint64(m.ts)
    w.tag(40)
  }
  if (m.isRaw) {
    w.bool(m.isRaw)
    w.tag(32)
  }
  if (m.endKey.length > 0) {
    w.bytes(m.endKey)
    w.tag(26)
  }
  if (m.startKey.length > 0) {
    w.bytes(m.startKey)
    w.tag(18)
  }
  if (m.context !== undefined) {
    const start = w.mark()
    w.alike(m.context, kvrpcpb.writeContext)
    w.lengthSince(start)
    w.tag(10)
  }
}

export function readReadBlockRequest(r: Reader, end: number): ReadBlockRequest {
  const m: ReadBlockRequest = {
    context: undefined,
    startKey: EMPTY,
    endKey: EMPTY,
    isRaw: false,
    ts: 0n,
    since: undefined,
    sinceTs: 0n,
    keyPrefixBytes: 0,
    wantsRawChanges: false
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10: {
        const to = r.enter()
        m.context = r.alike(to, kvrpcpb.readContext)
        r.leave(to)
        break
      }
      case 18:
        m.startKey = r.bytes()
        break
      case 26:
        m.endKey = r.bytes()
        break
      case 32:
        m.isRaw = r.bool()
        break
      case 40:
        m.ts = r.uint64()
        break
      case 50: {
        const to = r.enter()
        m.since = readRegionMark(r, to)
        r.leave(to)
        break
      }
      case 56:
        m.sinceTs = r.uint64()
        break
      case 64:
        m.keyPrefixBytes = r.uint32()
        break
      case 72:
        m.wantsRawChanges = r.bool()
        break
      default:
        r.unknown(tag, "backuppb.ReadBlockRequest", [1, 2, 3, 4, 5, 6, 7, 8, 9])
    }
  }
  return m
}

export const ReadBlockRequest: Codec<ReadBlockRequest> = {
  name: "backuppb.ReadBlockRequest",
  create: makeReadBlockRequest,
  encode: writeReadBlockRequest,
  decode: readReadBlockRequest
}

export interface ReadBlockResponse {
  regionError: errorpb.Error | undefined
  /** Locks that the client must remove before the range can be read, or a refusal. */
  errors: kvrpcpb.KeyError[]
  /** Keys and values in key order, in the form of the files of a backup. */
  items: Uint8Array
  count: number
  /** Where the next block starts. Empty: the region has no more keys in the range. */
  nextKey: Uint8Array
  /** The items are what has changed since the earlier backup, with deleted keys. Otherwise they are all keys and values. */
  hasChangesOnly: boolean
  mark: RegionMark | undefined
  /** The region's data is proven to continue the history of the request's `since`. */
  continuesMark: boolean
  /** The region's data is proven to lack log entries that it had at the request's `since`. */
  hasLostMark: boolean
}

function makeReadBlockResponse(partial: Partial<ReadBlockResponse> = {}): ReadBlockResponse {
  return {
    regionError: partial.regionError,
    errors: partial.errors ?? [],
    items: partial.items ?? EMPTY,
    count: partial.count ?? 0,
    nextKey: partial.nextKey ?? EMPTY,
    hasChangesOnly: partial.hasChangesOnly ?? false,
    mark: partial.mark,
    continuesMark: partial.continuesMark ?? false,
    hasLostMark: partial.hasLostMark ?? false
  }
}

export function writeReadBlockResponse(m: ReadBlockResponse, w: Writer): void {
  if (m.hasLostMark) {
    w.bool(m.hasLostMark)
    w.tag(72)
  }
  if (m.continuesMark) {
    w.bool(m.continuesMark)
    w.tag(64)
  }
  if (m.mark !== undefined) {
    const start = w.mark()
    writeRegionMark(m.mark, w)
    w.lengthSince(start)
    w.tag(58)
  }
  if (m.hasChangesOnly) {
    w.bool(m.hasChangesOnly)
    w.tag(48)
  }
  if (m.nextKey.length > 0) {
    w.bytes(m.nextKey)
    w.tag(42)
  }
  if (m.count !== 0) {
    w.uint32(m.count)
    w.tag(32)
  }
  if (m.items.length > 0) {
    w.bytes(m.items)
    w.tag(26)
  }
  for (let i = m.errors.length - 1; i >= 0; i--) {
    const start = w.mark()
    kvrpcpb.writeKeyError(m.errors[i]!, w)
    w.lengthSince(start)
    w.tag(18)
  }
  if (m.regionError !== undefined) {
    const start = w.mark()
    errorpb.writeError(m.regionError, w)
    w.lengthSince(start)
    w.tag(10)
  }
}

export function readReadBlockResponse(r: Reader, end: number): ReadBlockResponse {
  const m: ReadBlockResponse = {
    regionError: undefined,
    errors: [],
    items: EMPTY,
    count: 0,
    nextKey: EMPTY,
    hasChangesOnly: false,
    mark: undefined,
    continuesMark: false,
    hasLostMark: false
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10: {
        const to = r.enter()
        m.regionError = errorpb.readError(r, to)
        r.leave(to)
        break
      }
      case 18: {
        const to = r.enter()
        m.errors.push(kvrpcpb.readKeyError(r, to))
        r.leave(to)
        break
      }
      case 26:
        m.items = r.bytes()
        break
      case 32:
        m.count = r.uint32()
        break
      case 42:
        m.nextKey = r.bytes()
        break
      case 48:
        m.hasChangesOnly = r.bool()
        break
      case 58: {
        const to = r.enter()
        m.mark = readRegionMark(r, to)
        r.leave(to)
        break
      }
      case 64:
        m.continuesMark = r.bool()
        break
      case 72:
        m.hasLostMark = r.bool()
        break
      default:
        r.unknown(tag, "backuppb.ReadBlockResponse", [1, 2, 3, 4, 5, 6, 7, 8, 9])
    }
  }
  return m
}

export const ReadBlockResponse: Codec<ReadBlockResponse> = {
  name: "backuppb.ReadBlockResponse",
  create: makeReadBlockResponse,
  encode: writeReadBlockResponse,
  decode: readReadBlockResponse
}

export interface NoteStopRequest {
  /** The address of the node or scheduler that stops. */
  node: string
  step: StopStep
  /** With Seal: the `stop_id` of the answer to StopAll. The store is not sealed if it has admitted writes since. */
  stopId: number
}

function makeNoteStopRequest(partial: Partial<NoteStopRequest> = {}): NoteStopRequest {
  return {
    node: partial.node ?? "",
    step: partial.step ?? 0,
    stopId: partial.stopId ?? 0
  }
}

export function writeNoteStopRequest(m: NoteStopRequest, w: Writer): void {
  if (m.stopId !== 0) {
    w.uint53(m.stopId)
    w.tag(24)
  }
  if (m.step !== 0) {
    w.int32(m.step)
    w.tag(16)
  }
  if (m.node !== "") {
    w.string(m.node)
    w.tag(10)
  }
}

export function readNoteStopRequest(r: Reader, end: number): NoteStopRequest {
  const m: NoteStopRequest = {
    node: "",
    step: 0,
    stopId: 0
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10:
        m.node = r.string()
        break
      case 16:
        m.step = r.int32()
        break
      case 24:
        m.stopId = r.uint53()
        break
      default:
        r.unknown(tag, "backuppb.NoteStopRequest", [1, 2, 3])
    }
  }
  return m
}

export const NoteStopRequest: Codec<NoteStopRequest> = {
  name: "backuppb.NoteStopRequest",
  create: makeNoteStopRequest,
  encode: writeNoteStopRequest,
  decode: readNoteStopRequest
}

export interface NoteStopResponse {
  /** The nodes that are stopping. */
  leaving: string[]
  /** The store has taken no write since a Seal. */
  isSealed: boolean
  /** Identifies the period in which the store refuses all writes. It is 0 outside such a period. */
  stopId: number
  /** The store acknowledges no write until the scheduler admits it. Release 0.14 never sets it. */
  isWithheld: boolean
}

function makeNoteStopResponse(partial: Partial<NoteStopResponse> = {}): NoteStopResponse {
  return {
    leaving: partial.leaving ?? [],
    isSealed: partial.isSealed ?? false,
    stopId: partial.stopId ?? 0,
    isWithheld: partial.isWithheld ?? false
  }
}

export function writeNoteStopResponse(m: NoteStopResponse, w: Writer): void {
  if (m.isWithheld) {
    w.bool(m.isWithheld)
    w.tag(32)
  }
  if (m.stopId !== 0) {
    w.uint53(m.stopId)
    w.tag(24)
  }
  if (m.isSealed) {
    w.bool(m.isSealed)
    w.tag(16)
  }
  for (let i = m.leaving.length - 1; i >= 0; i--) {
    w.string(m.leaving[i]!)
    w.tag(10)
  }
}

export function readNoteStopResponse(r: Reader, end: number): NoteStopResponse {
  const m: NoteStopResponse = {
    leaving: [],
    isSealed: false,
    stopId: 0,
    isWithheld: false
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10:
        m.leaving.push(r.string())
        break
      case 16:
        m.isSealed = r.bool()
        break
      case 24:
        m.stopId = r.uint53()
        break
      case 32:
        m.isWithheld = r.bool()
        break
      default:
        r.unknown(tag, "backuppb.NoteStopResponse", [1, 2, 3, 4])
    }
  }
  return m
}

export const NoteStopResponse: Codec<NoteStopResponse> = {
  name: "backuppb.NoteStopResponse",
  create: makeNoteStopResponse,
  encode: writeNoteStopResponse,
  decode: readNoteStopResponse
}
