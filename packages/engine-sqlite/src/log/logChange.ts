/**
 * One change of the raft log as bytes, for its journal:
 *
 *   u32 number of compactions · for each f64 group, index and term
 *   u32 number of destroyed groups · f64 each
 *   appends to the end of the bytes, for each:
 *     f64 group · u8 1 with a state, 2 with a reset, 3 with both
 *     u32 length of the state · state                     if it has one
 *     f64 index and term of the truncation mark           if it has a reset
 *     u32 number of entries · f64 index of the first one · for each f64 term, u8 kind, u32 length, data
 *
 * Numbers are little-endian.
 */
import type { GroupAppend, LogEntry, TruncationMark } from "@reefkv/engine"
import { ByteReader } from "../journal/ByteReader.ts"
import type { ByteWriter } from "../journal/ByteWriter.ts"

export interface LogChange {
  /** The compactions made since the previous change. */
  readonly marks: ReadonlyArray<readonly [groupId: number, mark: TruncationMark]>
  readonly destroyed: ReadonlyArray<number>
  readonly appends: ReadonlyArray<GroupAppend>
}

const withState = 1
const withReset = 2

export const writeChange = (out: ByteWriter, { appends, destroyed, marks }: LogChange): void => {
  out.uint32(marks.length)
  for (const [groupId, { index, term }] of marks) {
    out.float64(groupId)
    out.float64(index)
    out.float64(term)
  }
  out.uint32(destroyed.length)
  for (const groupId of destroyed) out.float64(groupId)
  for (let i = 0; i < appends.length; i++) writeAppend(out, appends[i]!)
}

const writeAppend = (out: ByteWriter, { entries, groupId, reset, state }: GroupAppend): void => {
  out.float64(groupId)
  out.uint8((state === undefined ? 0 : withState) + (reset === undefined ? 0 : withReset))
  if (state !== undefined) {
    out.uint32(state.length)
    out.raw(state)
  }
  if (reset !== undefined) {
    out.float64(reset.index)
    out.float64(reset.term)
  }
  out.uint32(entries.length)
  out.float64(entries[0]?.index ?? 0)
  for (let i = 0; i < entries.length; i++) {
    const { data, kind, term } = entries[i]!
    out.float64(term)
    out.uint8(kind)
    out.uint32(data.length)
    out.raw(data)
  }
}

/** Decodes what `writeChange` has written. The returned states and entries share memory with `bytes`. */
export const readChange = (bytes: Uint8Array): LogChange => {
  const from = new ByteReader(bytes)
  const mark = (): TruncationMark => ({ index: from.float64(), term: from.float64() })
  const marks: Array<readonly [number, TruncationMark]> = []
  for (let left = from.uint32(); left > 0; left--) marks.push([from.float64(), mark()])
  const destroyed: Array<number> = []
  for (let left = from.uint32(); left > 0; left--) destroyed.push(from.float64())
  const appends: Array<GroupAppend> = []
  while (!from.isAtEnd) {
    const groupId = from.float64()
    const parts = from.uint8()
    const state = (parts & withState) === 0 ? undefined : from.raw(from.uint32())
    const reset = (parts & withReset) === 0 ? undefined : mark()
    const entries: Array<LogEntry> = []
    const count = from.uint32()
    const first = from.float64()
    for (let i = 0; i < count; i++) {
      const term = from.float64()
      const kind = from.uint8()
      entries.push({ index: first + i, term, kind, data: from.raw(from.uint32()) })
    }
    appends.push({ groupId, entries, state, reset })
  }
  return { marks, destroyed, appends }
}
