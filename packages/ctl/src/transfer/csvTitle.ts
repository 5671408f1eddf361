/**
 * Finds the header of a CSV file that has a title. The title is skipped only if exactly one line can be the header, and
 * no line above that line can be a row.
 *
 * Otherwise the first line is the header, and a title can cause many different errors: an unknown column, bad quotes or
 * delimiters, or a schema error in the next row. After any failure, the error therefore names a better header line.
 */
import { TextError } from "@reefkv/wire"
import { columnsOf, fieldsIn } from "./csvColumns.ts"
import { type CsvRecord, csvRecords } from "./csvRecords.ts"
import { keyColumnsOf, own } from "./csvText.ts"
import { BadInput, type Destination } from "./FileRow.ts"
import { treeIn } from "./fieldTypes.ts"
import type { ImportOptions } from "./options.ts"
import type { RereadableInput } from "./RereadableInput.ts"
import { rowReaderOf } from "./readCsv.ts"

const searchedLinesMax = 20
/**
 * A header must have this many expected names, because a single cell of a title or a row can equal a column name by
 * chance.
 */
const convincingNamesMin = 2

/** Returns the result of `read`, or undefined if the input is bad. */
const unlessBad = async <A>(read: () => Promise<A>): Promise<A | undefined> => {
  try {
    return await read()
  } catch (error) {
    if (error instanceof BadInput || error instanceof TextError) return undefined
    throw error
  }
}

/** Returns the first record from `line` on. */
const recordAt = (chunks: AsyncIterable<Uint8Array>, encoding: string, line?: number, delimiter?: string) =>
  unlessBad(async () => {
    for await (const record of csvRecords(chunks, encoding, line, delimiter)) return record
    return undefined
  })

const namesIn = (cells: ReadonlyArray<string>): ReadonlyArray<string> =>
  [...new Set(cells.map((cell) => cell.trim().toLowerCase()))].filter((name) => name !== "")

/** Returns the names of the key's columns, and all names that the definition, the flags and an export can have. */
const expectedNames = (to: Destination, options: ImportOptions) => {
  const keys = namesIn(options.keyFields ?? to.definition?.keyFields ?? keyColumnsOf(to.keyTypes?.length ?? 1))
  const typed = [...options.types.keys()].filter((name) => name !== "*")
  const expected = new Set(namesIn([...keys, ...typed, ...fieldsIn(treeIn(to.definition)), ...Object.values(own)]))
  return { keys, countIn: (names: ReadonlyArray<string>) => names.filter((name) => expected.has(name)).length }
}

const canBeHeader = async ({ cells }: CsvRecord, to: Destination, options: ImportOptions): Promise<boolean> => {
  const { countIn, keys } = expectedNames(to, options)
  const names = namesIn(cells)
  const needed = to.definition?.generate === undefined ? keys : keys.slice(0, -1)
  const hasKey = names.includes(own.version) || needed.every((key) => names.includes(key))
  return hasKey && countIn(names) > 0 && (await unlessBad(() => columnsOf(cells, to, options))) !== undefined
}

/** True if a record above the header may be data, as in a file that was sorted together with its header. */
const canBeRow = async (record: CsvRecord, header: CsvRecord, to: Destination, options: ImportOptions) => {
  const filled = record.cells.filter((cell) => cell.trim() !== "").length
  const width = namesIn(header.cells).length
  if (record.lastLine >= header.line || (filled === width && record.cells.length === header.cells.length)) return true
  // A spreadsheet pads a title with empty cells, so a single cell does not count as a row.
  if (filled === 1) return false
  return (await unlessBad(async () => (await rowReaderOf(header.cells, to, options))(record))) !== undefined
}

/** Returns the line of the header below a title, or undefined if the file is to be read from its start. */
export const headerLineOf = async (
  input: RereadableInput,
  to: Destination,
  options: ImportOptions
): Promise<number | undefined> => {
  const { encoding } = options
  const first = await recordAt(input.peek(), encoding)
  if (first !== undefined && (await canBeHeader(first, to, options))) return undefined
  const candidates: Array<CsvRecord> = []
  for (let line = 2; line <= searchedLinesMax; line++) {
    const record = await recordAt(input.peek(), encoding, line)
    if (record?.line === line && (await canBeHeader(record, to, options))) candidates.push(record)
  }
  const [header, other] = candidates
  if (header === undefined) return undefined
  // The first line may be the header too, if the schema computes the key.
  if (first !== undefined && expectedNames(to, options).countIn(namesIn(first.cells)) >= convincingNamesMin)
    return undefined
  if (other !== undefined) {
    throw new BadInput(`line ${header.line} and line ${other.line} can both be the header. Name it with --header-line`)
  }
  for (let line = 1; line < header.line; line++) {
    const record = await recordAt(input.peek(), encoding, line, header.delimiter)
    if (record?.line !== line || !(await canBeRow(record, header, to, options))) continue
    throw new BadInput(
      `this may be a row, but the header is in line ${header.line}. Move the header to the top, or skip the lines above it with --header-line ${header.line}`,
      line
    )
  }
  return header.line
}

/**
 * Returns the first line with the most expected column names, provided it has more of them than the line that the
 * import used as the header.
 */
const betterHeaderLine = async (
  input: RereadableInput,
  to: Destination,
  options: ImportOptions
): Promise<number | undefined> => {
  const { countIn, keys } = expectedNames(to, options)
  let bestCount = countIn(namesIn((await recordAt(input.start(), options.encoding, options.headerLine))?.cells ?? []))
  if (bestCount >= convincingNamesMin) return undefined
  let bestLine: number | undefined
  for (let line = 1; line <= searchedLinesMax; line++) {
    const record = await recordAt(input.start(), options.encoding, line)
    if (record?.line !== line) continue
    const names = namesIn(record.cells)
    const count = countIn(names)
    const isHeader = count >= Math.min(convincingNamesMin, names.length) || keys.every((key) => names.includes(key))
    if (!isHeader || count <= bestCount) continue
    bestCount = count
    bestLine = line
  }
  return bestLine
}

/** Adds a `--header-line` hint to the error. The message keeps the original problem, because the hint can be wrong. */
export const withTitleHint = async (
  error: BadInput,
  input: RereadableInput,
  to: Destination,
  options: ImportOptions
): Promise<BadInput> => {
  const line = await betterHeaderLine(input, to, options)
  if (line === undefined) return error
  const hint =
    options.headerLine === undefined
      ? `the file seems to have a title, because line ${line} has the expected columns. Add`
      : `line ${line} seems to be the header, because it has the expected columns. Use`
  return new BadInput(
    `${hint} --header-line ${line}. Otherwise, ${error.message}`,
    error.fileLine,
    error.otherDateOrder
  )
}
