/** Reads a range of keys from a backup, merged with the earlier backups that it builds on. */

import { compareBytes, firstNotBelow, fromHex, type KeyRange } from "@reefkv/wire"
import { Effect, Scope } from "effect"
import type { ArchiveError } from "../archive/Archive.ts"
import type { BackupError } from "../common/BackupError.ts"
import { DataKind } from "../common/Kind.ts"
import { merged, type Pages } from "../common/pages.ts"
import { readDataFile } from "./dataFile.ts"
import type { FileEntry, Layer } from "./Manifest.ts"

export const rangeOf = ({ end, start }: { readonly start: string; readonly end: string }): KeyRange => ({
  start: fromHex(start),
  end: fromHex(end)
})

const isBefore = (key: Uint8Array, end: Uint8Array): boolean => end.length === 0 || compareBytes(key, end) < 0

/** Keys of one kind in `[start, end)`. The bounds are in hex, which sorts like the bytes. */
export type Span = Pick<FileEntry, "kind" | "start" | "end">

/**
 * Returns the files that overlap the span, in key order. This uses a binary search, because it is called for each
 * region, and a linear search would make the total time quadratic.
 */
export const filesIn = ({ manifest: { files } }: Layer, { end, kind, start }: Span): ReadonlyArray<FileEntry> => {
  const kindOrder = DataKind.literals.indexOf(kind)
  const firstNot = (isEarlier: (file: FileEntry) => boolean): number =>
    firstNotBelow(files.length, (at) => {
      const file = files[at]!
      return file.kind === kind ? isEarlier(file) : DataKind.literals.indexOf(file.kind) < kindOrder
    })
  return files.slice(
    firstNot((file) => file.end !== "" && file.end <= start),
    firstNot((file) => end === "" || file.start < end)
  )
}

const layerPages = Effect.fnUntraced(function* (layer: Layer, span: Span) {
  const range = rangeOf(span)
  const files = filesIn(layer, span).filter(({ items }) => items > 0)
  const scope = yield* Effect.scope
  let current: Pages<ArchiveError | BackupError> | undefined
  let isInside = false
  const next: Pages<ArchiveError | BackupError> = Effect.gen(function* () {
    for (;;) {
      if (current === undefined) {
        const file = files.shift()
        if (file === undefined) return undefined
        current = yield* Effect.provideService(readDataFile(layer.archive, file.name, file), Scope.Scope, scope)
        isInside = file.start >= span.start && (span.end === "" || (file.end !== "" && file.end <= span.end))
      }
      const page = yield* current
      if (page !== undefined) {
        if (isInside) return page
        return page.filter(({ key }) => compareBytes(key, range.start) >= 0 && isBefore(key, range.end))
      }
      current = undefined
    }
  })
  return next
})

/**
 * Returns the span's keys as of the newest backup. `layers` is the chain of backups, the newest first. The files stay
 * open until the scope closes.
 */
export const backedUp = Effect.fnUntraced(function* (layers: ReadonlyArray<Layer>, span: Span) {
  const all = yield* Effect.forEach(layers, (layer) => layerPages(layer, span))
  // A single layer needs no merge, because a full backup contains no deleted keys.
  return all.length === 1 ? all[0]! : merged(all)
})
