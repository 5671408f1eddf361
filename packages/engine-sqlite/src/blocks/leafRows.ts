/** Copies keys and values out of a leaf, into slabs that are never overwritten. So no result points into the cache. */
import type { RowCursor } from "@reefkv/engine"
import {
  type Block,
  changeBits,
  copy,
  external,
  formBits,
  plain,
  putBit,
  slackBytes,
  valueLength,
  viewOf
} from "./Block.ts"
import { unpack } from "./pack.ts"

const slabBytes = 32 * 1024
/** A slab starts at an offset, by which `owned` recognizes a view. */
const slabStart = 8
let slab = new Uint8Array(0)
let slabView = viewOf(slab)
let slabEnd = 0

const reserve = (length: number): void => {
  if (slabEnd + length + slackBytes <= slab.length) return
  slab = new Uint8Array(Math.max(slabBytes, slabStart + length + slackBytes))
  slabView = viewOf(slab)
  slabEnd = slabStart
}

export const setKey = (leaf: Block, at: number, row: RowCursor): void => {
  reserve(leaf.keyLength(at))
  row.keys = slab
  row.keyStart = slabEnd
  row.keyEnd = slabEnd = leaf.copyKey(at, slabView, slabEnd)
}

/** Returns false and does nothing if the value is external. */
export const setValue = (leaf: Block, at: number, row: RowCursor): boolean => {
  const { view } = leaf
  const tagAt = leaf.tagAt(at)
  const form = view.getUint8(tagAt) & formBits
  if (form === external) return false
  const length = valueLength(view, tagAt, leaf.keyStart(at + 1))
  reserve(length)
  if (form === plain) copy(view, tagAt + 1, length, slabView, slabEnd)
  else unpack(view, tagAt + 1, view, leaf.sampleStart, slabView, slabEnd)
  row.values = slab
  row.valueStart = slabEnd
  row.valueEnd = slabEnd += length
  return true
}

const cutPut = Uint8Array.of("P".charCodeAt(0))

/** See `ScanOptions.mayCutPuts`. Returns false and does nothing unless the tag shows a put. */
export const setCutPut = (leaf: Block, at: number, row: RowCursor): boolean => {
  if ((leaf.tag(at) & changeBits) !== putBit) return false
  row.setValue(cutPut)
  return true
}
