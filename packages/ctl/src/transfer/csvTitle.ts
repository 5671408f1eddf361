/**
 * Explains a failed import of a CSV file that has a title above its header. A title can cause many different errors: an
 * unknown column, bad quotes or delimiters, or a schema error in the next row. The search for a better header line
 * therefore runs after any failure.
 */
import { TextError } from "@reefkv/wire"
import { fieldsIn } from "./csvColumns.ts"
import { type CsvRecord, csvRecords } from "./csvRecords.ts"
import { keyColumnsOf, own } from "./csvText.ts"
import { BadInput, type Destination } from "./FileRow.ts"
import { outlineIn } from "./fieldTypes.ts"
import type { ImportOptions } from "./options.ts"
import type { RereadableInput } from "./RereadableInput.ts"

const searchedLinesMax = 20
/**
 * A header must have this many expected names, because a single cell of a title or a row can equal a column name by
 * chance.
 */
const convincingNamesMin = 2

const headerAt = async (
  input: RereadableInput,
  encoding: string,
  line: number | undefined
): Promise<CsvRecord | undefined> => {
  try {
    for await (const record of csvRecords(input.start(), encoding, line)) return record
  } catch (error) {
    if (!(error instanceof BadInput || error instanceof TextError)) throw error
  }
  return undefined
}

const namesIn = (cells: ReadonlyArray<string>): ReadonlyArray<string> =>
  [...new Set(cells.map((cell) => cell.trim().toLowerCase()))].filter((name) => name !== "")

/**
 * Returns the first line with the most expected column names, provided it has more of them than the line that the
 * import used as the header.
 */
const betterHeaderLine = async (
  input: RereadableInput,
  to: Destination,
  options: ImportOptions
): Promise<number | undefined> => {
  const keys = namesIn(options.keyFields ?? to.definition?.keyFields ?? keyColumnsOf(to.keyTypes?.length ?? 1))
  const typed = [...options.types.keys()].filter((name) => name !== "*")
  const expected = new Set(namesIn([...keys, ...typed, ...fieldsIn(outlineIn(to.definition)), ...Object.values(own)]))
  const countIn = (names: ReadonlyArray<string>) => names.filter((name) => expected.has(name)).length

  let bestCount = countIn(namesIn((await headerAt(input, options.encoding, options.headerLine))?.cells ?? []))
  if (bestCount >= convincingNamesMin) return undefined
  let bestLine: number | undefined
  for (let line = 1; line <= searchedLinesMax; line++) {
    const record = await headerAt(input, options.encoding, line)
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
