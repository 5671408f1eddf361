/** Reads the rows of a CSV file. A row with a `$version` comes from an export; any other row is new input. */

import { anything, fieldOf, isFields, type KeyPart, type SchemaNode, shown } from "@reefkv/database"
import { cellDateOf } from "./cellDate.ts"
import { wasExportedAs } from "./convertedParts.ts"
import { type Columns, columnsOf, type ValueColumn } from "./csvColumns.ts"
import { type CsvRecord, csvRecords } from "./csvRecords.ts"
import { columnOfField, own, usualNullMarker } from "./csvText.ts"
import { BadInput, type Destination, type Entry, type FileRow, missingKey, placeholder } from "./FileRow.ts"
import { typedJson } from "./fieldTypes.ts"
import { type CellType, cellTypes, type ImportOptions, noNullMarker } from "./options.ts"
import { withEditState } from "./rowDigest.ts"
import { bigintOf, booleanOf, bytesOf, numberOf, type SeenMarks } from "./scalars.ts"
import { fromTagged, parseJson } from "./taggedJson.ts"

export const readCsv = async function* (
  chunks: AsyncIterable<Uint8Array>,
  to: Destination,
  options: ImportOptions
): AsyncGenerator<Entry> {
  let rowReader: RowReader | undefined
  for await (const record of csvRecords(chunks, options.encoding, options.headerLine)) {
    const { cells, line } = record
    const read = rowReader
    if (read !== undefined) {
      const chars = cells.reduce((sum, cell) => sum + cell.length + 1, 0)
      yield { line, chars, read: () => withExportedLineEnds(record, read) }
      continue
    }
    rowReader = await rowReaderOf(cells, to, options).catch((error: unknown) => {
      throw error instanceof BadInput ? new BadInput(error.message, line) : error
    })
  }
  if (rowReader === undefined && options.headerLine !== undefined) {
    throw new BadInput(`--header-line is ${options.headerLine}, and the file has no text from that line on`)
  }
}

type RowReader = (record: CsvRecord) => FileRow
type Notes = Record<string, unknown>

/** Returns the function that reads the records below `header`. Rejects with BadInput if the header is invalid. */
export const rowReaderOf = async (
  header: ReadonlyArray<string>,
  to: Destination,
  options: ImportOptions
): Promise<RowReader> => {
  const columns = await columnsOf(header, to, options)
  const asWritten = columns.names.includes(own.export)
    ? await columnsOf(header, to, options, { keepsCase: true })
    : columns
  const respelled = asWritten.names.filter((name, at) => name !== columns.names[at])
  const ofHeader = columns.notes === undefined ? undefined : notesOfHeader(columns.notes)
  const marks: SeenMarks = {}
  // In an export of release 0.14, each row has all notes, and mostly the same as the row before it.
  let last: { readonly text: string; readonly notes: Notes } | undefined
  const notesOf = (text: string): Notes => {
    if (last?.text !== text) last = { text, notes: parseNotes(text) }
    return last.notes
  }
  return (record) => {
    checkLength(record, columns, options)
    const ofRow = ownCellOf(record, columns, own.export, notesOf) ?? {}
    const isExported = ownCellOf(record, columns, own.version, () => true) === true
    const notes = isExported && ofRow.types === undefined ? { ...ofHeader, ...ofRow } : ofRow
    const empties = ownCellOf(record, columns, own.empty, (text) => fromTagged(parseJson(text)))
    // A name keeps its case if the row was exported with a field of exactly that name.
    const keepsCase = respelled.some((name) => hasField(notes.types, name) || hasField(empties, name))
    return rowOf(record, keepsCase ? asWritten : columns, { notes, empties, marks }, to, options)
  }
}

const hasField = (fields: unknown, name: string): fields is Notes => isFields(fields) && Object.hasOwn(fields, name)

/**
 * Reads a record, ignoring converted line ends. A tool that converts a file's line ends also converts the line ends
 * inside cells, which is not an edit. If the row's digest shows that nothing else differs, the row is read as it was
 * exported.
 */
const withExportedLineEnds = (record: CsvRecord, read: RowReader): FileRow => {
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

const parseNotes = (text: string): Notes => {
  const notes = parseJson(text)
  if (isFields(notes)) return notes
  throw new BadInput("this is not in the format that `export` writes")
}

const notesOfHeader = (text: string): Notes => {
  try {
    return { keyFields: [], ...parseNotes(text) }
  } catch (error) {
    if (!(error instanceof BadInput)) throw error
    throw new BadInput(
      `the header of the column ${own.export} was changed or cut off: ${error.message}. Copy it from the exported file`
    )
  }
}

const cellOf = <A>({ cells }: CsvRecord, { names, textOf }: Columns, at: number, read: (text: string) => A): A => {
  try {
    return read(textOf(cells[at] ?? ""))
  } catch (error) {
    throw error instanceof BadInput
      ? new BadInput(`column ${shown(names[at])}: ${error.message}`, undefined, error.otherDateOrder)
      : error
  }
}

const ownCellOf = <A>(record: CsvRecord, columns: Columns, name: string, read: (text: string) => A): A | undefined => {
  const at = columns.names.indexOf(name)
  return at < 0
    ? undefined
    : cellOf(record, columns, at, (text) => (text.trim() === "" ? undefined : read(text.trim())))
}

/** Returns whether an unquoted cell of new input stands for a missing value. Refuses a cell that may or may not. */
const isNullMarker = (text: string, mayBeMissing: boolean, { nullMarker }: ImportOptions): boolean => {
  const cell = text.trim()
  if (nullMarker !== undefined) return cell === nullMarker && nullMarker !== noNullMarker
  if (!mayBeMissing || !usualNullMarker.test(cell)) return false
  throw new BadInput(
    `${cell} may stand for a missing value. Add --null '${cell}' if it does, or --null ${noNullMarker} if it is text`
  )
}

/** Takes the key from the fields that the export names, for an import whose definition does not name them. */
const keyIn = (value: unknown, keyFields: unknown): ReadonlyArray<KeyPart> => {
  if (!Array.isArray(keyFields) || keyFields.length === 0) throw missingKey()
  // The cast is safe because the write checks the types of the key's parts.
  return keyFields.map((field) => fieldOf(value, String(field)) as KeyPart)
}

const rowOf = (
  record: CsvRecord,
  columns: Columns,
  { empties, marks, notes }: { readonly notes: Notes; readonly empties: unknown; readonly marks: SeenMarks },
  to: Destination,
  options: ImportOptions
): FileRow => {
  const { names } = columns
  const { buffers, digests, keyFields, lastId, sparse, types } = notes
  if (lastId !== undefined && record.cells.every((cell, at) => names[at] === own.export || cell.trim() === "")) {
    return { ...placeholder, lastId }
  }
  const { decimal, timeZone } = options
  const style = { decimal, mayGroupByPoints: record.delimiter !== ",", marks }
  const converted = (given: string, type: CellType, node: SchemaNode): unknown => {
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
        return typedJson(parseJson(text), node, { hasTags: true, timeZone })
    }
  }
  const inColumn = <A>(at: number, read: (text: string) => A): A => cellOf(record, columns, at, read)
  const version = ownCellOf(record, columns, own.version, (text) => numberOf(text, style))
  // Release 0.13 records only some types, and no key fields.
  const listsAllCells = version !== undefined && keyFields !== undefined
  /** True if an empty cell is not one that the user has emptied. `sparse` lists the columns that some rows lack. */
  const wasAbsent = (column: string): boolean =>
    listsAllCells && (!hasField(types, column) || (Array.isArray(sparse) && sparse.includes(column)))
  const exportedType = (at: number): CellType | undefined =>
    version !== undefined && isFields(types) ? cellTypes.find((one) => one === types[names[at] ?? ""]) : undefined
  const isEmptyText = (at: number): boolean =>
    version === undefined && record.cells[at] === "" && record.quoted.includes(at)
  // A program that marks its missing values writes an empty string without quotes. An empty id is still generated.
  const isUnmarkedText = ({ at, field }: ValueColumn): boolean =>
    version === undefined &&
    record.cells[at] === "" &&
    (options.nullMarker ?? noNullMarker) !== noNullMarker &&
    !to.definition?.keyFields?.some((one) => one === field)
  const isMissing = (at: number, text: string, mayBeMissing: boolean): boolean =>
    version === undefined && !record.quoted.includes(at) && isNullMarker(text, mayBeMissing, options)
  const isOtherForm = version !== undefined && version !== (to.definition?.migrations.length ?? version)
  const partOf = (column: ValueColumn): ReadonlyArray<unknown> =>
    inColumn(column.at, (text) => {
      const { at, empty, field, isStated, isTransformed, isUnknown, marked, node } = column
      const exported = exportedType(at)
      const type = exported ?? column.type
      if (type === "string" && !isUnknown && (isEmptyText(at) || isUnmarkedText(column))) return [""]
      if (type === "string" ? text === "" : text.trim() === "") {
        if (field !== undefined && hasField(empties, field)) return [empties[field]]
        if (field !== undefined && wasAbsent(columnOfField(field))) return []
        if (version !== undefined && wasExportedAs(digests, field ?? "", undefined)) return []
        // An export lists its empty strings in `$empty`. So in an exported row, an empty cell in a column without a
        // schema means that the field is absent.
        return empty === undefined || (version !== undefined && node === anything) ? [] : [empty]
      }
      if (exported === "bytes" && Array.isArray(buffers) && buffers.includes(field ?? ""))
        return [Buffer.from(bytesOf(text.trim()))]
      if (exported !== undefined) return [converted(text, exported, anything)]
      if (isUnknown && options.ignoreUnknown) return []
      if (isUnknown) throw new BadInput("the schema has no such field. Empty the cell, or add --ignore-unknown")
      if (isMissing(at, text, marked !== "refused")) {
        if (marked === "refused")
          throw new BadInput(`${text.trim()} stands for a missing value, and the field is required`)
        return marked === undefined ? [] : [marked]
      }
      const state = `State it with --type ${shown(`${names[at]}=TYPE`)}, where TYPE is string, number, boolean, bigint, date, bytes or json`
      if (type === undefined) {
        throw new BadInput(
          `its type is not known${to.definition ? " from the schema" : " without --definition"}. ${state}`
        )
      }
      if (version === undefined) return [converted(text, type, node)]
      if (isOtherForm && !isStated) {
        throw new BadInput(
          `the row has version ${version}, and the definition only has the field types of its current version. Export the collection with --definition`
        )
      }
      if (isTransformed && !isStated)
        throw new BadInput(`the schema computes this value with a transform, so its type is not known. ${state}`)
      return [converted(text, type, anything)]
    })

  const key = columns.key?.map(({ at, type }) =>
    inColumn(at, (text) => {
      const mayBeEmpty = (version !== undefined || isEmptyText(at)) && (type === "string" || type === "bytes")
      if ((text === "" && !mayBeEmpty) || isMissing(at, text, false)) throw new BadInput("a part of the key is empty")
      return converted(text, type, anything) as KeyPart
    })
  )
  const [first] = columns.values
  const value =
    first !== undefined && first.field === undefined
      ? partOf(first)[0]
      : Object.fromEntries(columns.values.flatMap((column) => partOf(column).map((part) => [column.field, part])))
  const expires = ownCellOf(record, columns, own.expires, (text) => cellDateOf(text, options))
  return {
    key: key ?? (to.definition?.keyFields === undefined ? keyIn(value, keyFields) : undefined),
    value,
    expiresMs: expires?.getTime() ?? Number.POSITIVE_INFINITY,
    version,
    digests,
    lastId
  }
}
