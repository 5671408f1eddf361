/** Reads the rows of a CSV file. A row with a `$version` comes from an export; any other row is new input. */

import { anything, isFields, type Outline } from "@reefkv/database/internal/rows"
import { type KeyPart, shown } from "@reefkv/format"
import { cellDateOf } from "./cellDate.ts"
import { wasExportedAs } from "./convertedParts.ts"
import { type Columns, columnsOf, type ValueColumn } from "./csvColumns.ts"
import { type CsvRecord, csvRecords } from "./csvRecords.ts"
import { own } from "./csvText.ts"
import { BadInput, type Destination, type Entry, type FileRow } from "./FileRow.ts"
import { typedJson } from "./fieldTypes.ts"
import { type CellType, cellTypes, type ImportOptions } from "./options.ts"
import { withEditState } from "./rowDigest.ts"
import { bigintOf, booleanOf, bytesOf, numberOf } from "./scalars.ts"
import { fromTagged, parseJson } from "./taggedJson.ts"

export const readCsv = async function* (
  chunks: AsyncIterable<Uint8Array>,
  to: Destination,
  options: ImportOptions
): AsyncGenerator<Entry> {
  let header: Columns | undefined
  for await (const record of csvRecords(chunks, options.encoding, options.headerLine)) {
    const { cells, line } = record
    const columns = header
    if (columns !== undefined) {
      const chars = cells.reduce((sum, cell) => sum + cell.length + 1, 0)
      yield { line, chars, read: () => withExportedLineEnds(record, (one) => rowOf(one, columns, to, options)) }
      continue
    }
    header = await columnsOf(cells, to, options).catch((error: unknown) => {
      throw error instanceof BadInput ? new BadInput(error.message, line) : error
    })
  }
  if (header === undefined && options.headerLine !== undefined) {
    throw new BadInput(`--header-line is ${options.headerLine}, and the file has no text from that line on`)
  }
}

/**
 * Reads a record, ignoring converted line ends. A tool that converts a file's line ends also converts the line ends
 * inside cells, which is not an edit. If the row's digest shows that nothing else differs, the row is read as it was
 * exported.
 */
const withExportedLineEnds = (record: CsvRecord, read: (record: CsvRecord) => FileRow): FileRow => {
  const row = withEditState(read(record))
  if (row.isEdited !== true || !record.hasOtherLineEnds || record.line === record.lastLine) return row
  const restored = withEditState(read({ ...record, cells: record.cells.map((cell) => cell.replace(/\r\n?/g, "\n")) }))
  return restored.isEdited === false ? restored : row
}

const checkLength = ({ cells }: CsvRecord, { names }: Columns, { ignoreUnknown }: ImportOptions): void => {
  const isLonger = cells.slice(names.length).some((cell) => cell.trim() !== "")
  // A row that the user added to an exported file may omit the final `$export` column.
  const cellsMin = names.at(-1) === own.export ? names.length - 1 : names.length
  if (cells.length < cellsMin || isLonger) {
    const advice = isLonger ? "Put a cell that contains the delimiter in quotes" : "Add the missing cells"
    throw new BadInput(
      `the header has ${names.length} column${names.length === 1 ? "" : "s"}, and this row has ${cells.length}. ${advice}`
    )
  }
  const unnamed = names.findIndex((name, at) => name === "" && cells[at]?.trim() !== "")
  if (unnamed < 0 || ignoreUnknown) return
  throw new BadInput(`column ${unnamed + 1} has a value and no name. Name it, or add --ignore-unknown`)
}

const notesOf = (text: string): Record<string, unknown> => {
  const notes = parseJson(text)
  if (isFields(notes)) return notes
  throw new BadInput("this is not in the format that `export` writes")
}

const rowOf = (record: CsvRecord, columns: Columns, to: Destination, options: ImportOptions): FileRow => {
  checkLength(record, columns, options)
  const { names, textOf } = columns
  const { decimal, timeZone } = options
  const style = { decimal, mayGroupByPoints: record.delimiter !== "," }
  const converted = (given: string, type: CellType, outline: Outline): unknown => {
    const text = type === "string" ? given : given.trim()
    switch (type) {
      case "string":
        return text
      case "number":
        return numberOf(text, style)
      case "bigint":
        return bigintOf(text, style)
      case "boolean":
        return booleanOf(text)
      case "date":
        return cellDateOf(text, options)
      case "bytes":
        return bytesOf(text)
      case "json":
        return typedJson(parseJson(text), outline, { hasTags: true, timeZone })
    }
  }
  const inColumn = <A>(at: number, read: (text: string) => A): A => {
    try {
      return read(textOf(record.cells[at] ?? ""))
    } catch (error) {
      throw error instanceof BadInput
        ? new BadInput(`column ${shown(names[at])}: ${error.message}`, undefined, error.otherDateOrder)
        : error
    }
  }
  const ownCell = <A>(name: string, read: (text: string) => A): A | undefined =>
    inColumn(names.indexOf(name), (text) => (text.trim() === "" ? undefined : read(text.trim())))

  const version = ownCell(own.version, (text) => numberOf(text, style))
  const empties = ownCell(own.empty, (text) => fromTagged(parseJson(text)))
  const { buffers, digests, lastId, types } = ownCell(own.export, notesOf) ?? {}
  const exportedType = (at: number): CellType | undefined =>
    version !== undefined && isFields(types) ? cellTypes.find((one) => one === types[names[at] ?? ""]) : undefined
  const isEmptyText = (at: number): boolean => version === undefined && record.emptyTexts.includes(at)
  const isOtherForm = version !== undefined && version !== (to.definition?.migrations.length ?? version)
  const partOf = (column: ValueColumn): ReadonlyArray<unknown> =>
    inColumn(column.at, (text) => {
      const { at, empty, field, isStated, isTransformed, isUnknown, outline } = column
      const exported = exportedType(at)
      const type = exported ?? column.type
      if (type === "string" && !isUnknown && isEmptyText(at)) return [""]
      if (type === "string" ? text === "" : text.trim() === "") {
        if (field !== undefined && isFields(empties) && Object.hasOwn(empties, field)) return [empties[field]]
        if (version !== undefined && wasExportedAs(digests, field ?? "", undefined)) return []
        // An export lists its empty strings in `$empty`. So in an exported row, an empty cell in a column without a
        // schema means that the field is absent.
        return empty === undefined || (version !== undefined && outline === anything) ? [] : [empty]
      }
      if (exported === "bytes" && Array.isArray(buffers) && buffers.includes(field ?? ""))
        return [Buffer.from(bytesOf(text.trim()))]
      if (exported !== undefined) return [converted(text, exported, anything)]
      if (isUnknown && options.ignoreUnknown) return []
      if (isUnknown) throw new BadInput("the schema has no such field. Empty the cell, or add --ignore-unknown")
      const state = `State it with --type ${shown(`${names[at]}=TYPE`)}, where TYPE is string, number, boolean, bigint, date, bytes or json`
      if (type === undefined) {
        throw new BadInput(
          `its type is not known${to.definition ? " from the schema" : " without --definition"}. ${state}`
        )
      }
      if (version === undefined) return [converted(text, type, outline)]
      if (isOtherForm && !isStated) {
        throw new BadInput(
          `the row has version ${version}, and the definition only has the field types of its current version. Export the collection with --definition`
        )
      }
      if (isTransformed && !isStated)
        throw new BadInput(`the schema computes this value with a transform, so its type is not known. ${state}`)
      return [converted(text, type, anything)]
    })

  const [first] = columns.values
  return {
    key: columns.key?.map(({ at, type }) =>
      inColumn(at, (text) => {
        const mayBeEmpty = (version !== undefined || isEmptyText(at)) && (type === "string" || type === "bytes")
        if (text === "" && !mayBeEmpty) throw new BadInput("a part of the key is empty")
        return converted(text, type, anything) as KeyPart
      })
    ),
    value:
      first !== undefined && first.field === undefined
        ? partOf(first)[0]
        : Object.fromEntries(columns.values.flatMap((column) => partOf(column).map((part) => [column.field, part]))),
    expiresMs: ownCell(own.expires, (text) => cellDateOf(text, options).getTime()) ?? Number.POSITIVE_INFINITY,
    version,
    digests,
    lastId
  }
}
