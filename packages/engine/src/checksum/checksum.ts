/**
 * The checksum that an engine stores with each row, so that it never returns corrupt data. It combines two parts in one
 * number below 2^48: a CRC-32 of the whole row, and 16 bits of a CRC-32 of the row's head. The head is the part by
 * which a row is looked up: the key of a value, or the position of a log entry.
 *
 * The head's checksum shows how much is lost:
 *
 * - If only the checksum of the whole row fails, only this value is lost, and the other rows can be used.
 * - If the head's checksum fails, the original key is unknown, and a search by key may miss other rows too. The whole
 *   file must not be used.
 */
import { crc32, crc32In } from "@reefkv/base/checksum"
import type { LogEntry, TruncationMark } from "../RaftLog.ts"

/** Scratch buffers for checksumming heads. Each number takes eight bytes, because it may be up to 2^53. */
const headOfEntry = new DataView(new ArrayBuffer(40))
const headOfEntryBytes = new Uint8Array(headOfEntry.buffer)
const headOfGroup = new DataView(new ArrayBuffer(32))
const headOfGroupBytes = new Uint8Array(headOfGroup.buffer)
const nothing = new Uint8Array(0)

const headBits = 0xffff
const wholeSize = 2 ** 32
const together = (head: number, whole: number): number => (head & headBits) * wholeSize + whole

/** Checksum of a row of a column family. */
export const rowSum = (key: Uint8Array, value: Uint8Array): number => {
  const head = crc32(key)
  return together(head, crc32(value, head))
}
/** `rowSum` for a key and a value that are adjacent in one buffer. */
export const rowSumIn = (view: DataView, keyStart: number, keyEnd: number, valueEnd: number): number => {
  const head = crc32In(view, keyStart, keyEnd, 0)
  return together(head, crc32In(view, keyEnd, valueEnd, head))
}
/** True if the head of a row's checksum matches this key. The value is not checked. */
export const isSumOfKey = (sum: number, key: Uint8Array): boolean =>
  Math.floor(sum / wholeSize) === (crc32(key) & headBits)
/** `isSumOfKey` for a key in a larger buffer. */
export const isSumOfKeyIn = (sum: number, view: DataView, start: number, end: number): boolean =>
  Math.floor(sum / wholeSize) === (crc32In(view, start, end, 0) & headBits)

const entryHead = (seq: number, groupId: number, index: number, term: number, kind: number, bytes: number): number => {
  headOfEntry.setFloat64(0, seq)
  headOfEntry.setFloat64(8, groupId)
  headOfEntry.setFloat64(16, index)
  headOfEntry.setFloat64(24, term)
  headOfEntry.setUint8(32, kind)
  headOfEntry.setUint32(36, bytes)
  return crc32(headOfEntryBytes)
}
/** Checksum of a log entry; `seq` is its position in the file. */
export const entrySum = (seq: number, groupId: number, { index, term, kind, data }: LogEntry): number => {
  const head = entryHead(seq, groupId, index, term, kind, data.length)
  return together(head, crc32(data, head))
}
/** True if the head of an entry's checksum matches this position, term, kind and length. The data is not checked. */
export const isSumOfEntryHead = (
  sum: number,
  seq: number,
  groupId: number,
  index: number,
  term: number,
  kind: number,
  bytes: number
): boolean => Math.floor(sum / wholeSize) === (entryHead(seq, groupId, index, term, kind, bytes) & headBits)

const groupHead = (groupId: number, mark: TruncationMark, firstSeq: number): number => {
  headOfGroup.setFloat64(0, groupId)
  headOfGroup.setFloat64(8, mark.index)
  headOfGroup.setFloat64(16, mark.term)
  headOfGroup.setFloat64(24, firstSeq)
  return crc32(headOfGroupBytes)
}
/** Checksum of a group's record. Its head is everything but the state. An absent state differs from an empty one. */
export const groupSum = (
  groupId: number,
  mark: TruncationMark,
  firstSeq: number,
  state: Uint8Array | undefined
): number => {
  const head = groupHead(groupId, mark, firstSeq)
  return together(head, state === undefined ? crc32(nothing, (head ^ 1) >>> 0) : crc32(state, head))
}
export const isSumOfGroupHead = (sum: number, groupId: number, mark: TruncationMark, firstSeq: number): boolean =>
  Math.floor(sum / wholeSize) === (groupHead(groupId, mark, firstSeq) & headBits)
