/**
 * Exports the rows of a collection as text from one snapshot, either as they are stored or as a definition reads them.
 */
import type { KvSnapshot } from "@reefkv/client"
import {
  type AnyCollection,
  checkFit,
  decodeValue,
  describeKey,
  hasExpired,
  PageSize,
  type Range,
  readPage,
  readShape,
  realClock,
  rowsOf,
  serialKey,
  shown,
  textOf,
  tuplesWith,
  UnstoredValues,
  unpackKey,
  valueWithTimes,
  withFoldGuard
} from "@reefkv/database"
import { digestsOf, fieldAt, hasConvertedPart } from "./convertedParts.ts"
import { BadInput } from "./FileRow.ts"
import { treeIn } from "./fieldTypes.ts"
import { loadDefinition } from "./loadDefinition.ts"
import { misfitsOf } from "./misfits.ts"
import type { ExportOptions, RowStore } from "./options.ts"
import { withoutReferences } from "./references.ts"
import { refuseQueue } from "./refuseQueue.ts"
import { withRowDigest } from "./rowDigest.ts"
import { toTagged } from "./taggedJson.ts"
import type { ExportedRow } from "./writeCsv.ts"

/** The most rows in a page. `PageSize` also limits the bytes of a page. */
const pageRowsMax = 1_024

const pagesOf = async function* (
  snapshot: KvSnapshot,
  name: string,
  keyTypes: ReadonlyArray<string>,
  definition: AnyCollection | undefined,
  unstored: UnstoredValues
): AsyncGenerator<ReadonlyArray<ExportedRow>> {
  const size = new PageSize(pageRowsMax)
  const node = treeIn(definition)
  const hasDigests = hasConvertedPart(node)
  const prefix = rowsOf(name)
  for (let range: Range | undefined = tuplesWith(prefix); range !== undefined;) {
    const { rest, rows } = await readPage(snapshot, range, size)
    const clockOffsetMs = (await snapshot.leadMs?.()) ?? 0
    const page: Array<ExportedRow> = []
    for (const [stored, row] of rows) {
      if (await hasExpired(stored, row, snapshot)) continue
      const key = unpackKey(stored, keyTypes, prefix.length)
      try {
        const value =
          definition === undefined
            ? decodeValue(row.encoded)
            : await valueWithTimes(definition, row, stored, { unstored }, { mayRecord: false })
        const misfits =
          definition === undefined ? [] : (await misfitsOf(node, value)).map(([path]) => fieldAt(value, path))
        const digests = hasDigests || misfits.length > 0 ? digestsOf(node, value, misfits) : undefined
        page.push({
          key,
          value,
          digests: definition?.onWrite === undefined ? digests : withRowDigest(digests, key, value),
          expiresMs: row.expiresMs - clockOffsetMs,
          version: definition?.migrations.length ?? row.version
        })
      } catch (error) {
        throw new BadInput(`the row ${describeKey(key)} cannot be read, so the export is incomplete: ${textOf(error)}`)
      }
    }
    if (page.length > 0) yield page
    range = rest
  }
}

/** Each yielded string holds whole lines, without the final line end. */
export const exportRows = async function* ({ store }: RowStore, options: ExportOptions): AsyncGenerator<string> {
  const { collection: name, onProgress } = options
  const definition = options.definition === undefined ? undefined : await loadDefinition(options.definition, name)
  const snapshot = store.snapshot()
  const hold = snapshot.hold?.()
  try {
    const shape = await readShape(snapshot, name)
    if (shape === undefined) throw new BadInput(`${shown(name)} is not a collection. \`ctl backup\` copies all data`)
    await refuseQueue(snapshot, name, shape)
    if (definition !== undefined) checkFit(shape, definition)
    const unstored = new UnstoredValues(store, realClock, Number.POSITIVE_INFINITY)
    const pages = () => pagesOf(snapshot, name, shape.key, definition, unstored)
    const serial = await snapshot.get(serialKey(name))
    const lastId = serial === undefined ? undefined : Number(decodeValue(serial))
    let count = 0
    if (options.format === "jsonl") {
      // The shape is part of the first row. If it had its own line, every jq filter would have to skip that line.
      const source = { lastId, shape: toTagged({ ...withFoldGuard(withoutReferences(shape)), changes: 0 }) }
      for await (const page of pages()) {
        const lines = page.map(({ digests, expiresMs, key, value, version }, i) =>
          JSON.stringify({
            $row: name,
            key: toTagged(key),
            value: toTagged(value),
            version,
            expires: Number.isFinite(expiresMs) ? new Date(expiresMs) : undefined,
            digests,
            ...(count + i === 0 && source)
          })
        )
        yield lines.join("\n")
        count += page.length
        onProgress(count)
      }
      if (count === 0 && lastId !== undefined) yield JSON.stringify({ $row: name, ...source })
      return
    }
    const { CsvWriter } = await import("./writeCsv.ts")
    const writer = new CsvWriter(shape.key.length, definition, options.delimiter, lastId)
    let total = 0
    for await (const page of pages()) {
      for (const row of page) writer.survey(row)
      total += page.length
      onProgress(0, total)
    }
    yield writer.header()
    for await (const page of pages()) {
      yield writer.lines(page)
      count += page.length
      onProgress(count, total)
    }
    if (count === 0 && lastId !== undefined) yield writer.placeholder()
  } finally {
    hold?.release()
  }
}
