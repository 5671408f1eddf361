/** Chooses the reader for a file. Only the start of the file shows a JSON array, or a title above a CSV header. */
import { StrictDecoder, TextError } from "@reefkv/wire"
import { BadInput, type Destination, type Entry } from "./FileRow.ts"
import type { ImportOptions, PositionUnit } from "./options.ts"
import type { RereadableInput } from "./RereadableInput.ts"
import { readJsonLines } from "./readJsonLines.ts"

export interface Entries {
  readonly all: AsyncIterable<Entry>
  readonly unit: PositionUnit
  /** The position of the first entry to import. */
  readonly from: number
  /** True if a title was found, and is skipped. */
  readonly hasTitle?: boolean
}

const isJsonArray = async (input: RereadableInput, encoding: string): Promise<boolean> => {
  const decoder = new StrictDecoder({ encoding })
  try {
    for await (const chunk of input.peek()) {
      for (const text of decoder.push(chunk)) if (text.trim() !== "") return text.trimStart().startsWith("[")
    }
  } catch (error) {
    throw error instanceof TextError ? new BadInput(error.message) : error
  }
  return false
}

export const openEntries = async (
  input: RereadableInput,
  to: Destination,
  options: ImportOptions
): Promise<Entries> => {
  const { encoding, format, fromLine, fromRow } = options
  if (format === "jsonl" && (await isJsonArray(input, encoding))) {
    if (fromLine > 1) throw new BadInput("the file is a JSON array, so use --from-row instead of --from-line")
    const { readJsonArray } = await import("./readJsonArray.ts")
    return { all: readJsonArray(input.all(), to, options), unit: "row", from: fromRow ?? 1 }
  }
  if (fromRow !== undefined)
    throw new BadInput("the file is not a JSON array, so use --from-line instead of --from-row")
  if (format === "jsonl") return { all: readJsonLines(input.all(), to, options), unit: "line", from: fromLine }
  const [{ readCsv }, { headerLineOf }] = await Promise.all([import("./readCsv.ts"), import("./csvTitle.ts")])
  const found = options.headerLine === undefined ? await headerLineOf(input, to, options) : undefined
  if (found !== undefined) options.onTitle(found)
  const all = readCsv(input.all(), to, { ...options, headerLine: found ?? options.headerLine })
  return { all, unit: "line", from: fromLine, hasTitle: found !== undefined }
}
