/** The text of a TOML file that a user has saved. */
import { isDeepStrictEqual } from "node:util"
import { parseTomlFile } from "@reefkv/config"
import { linesOfFile, textOfFile } from "@reefkv/wire"
import { Result } from "effect"

/**
 * Decodes the bytes of a TOML file. Invalid UTF-8 is accepted in comments, where it changes no value. Anywhere else it
 * throws a TextError.
 */
export const tomlText = (bytes: Uint8Array): string => {
  const lines = linesOfFile(bytes, { mayBeInvalid: () => true })
  const documentOf = (from: ReadonlyArray<string>) =>
    Result.getOrUndefined(Result.try(() => parseTomlFile({ path: "", text: from.join("\n") })))
  const isInComment = (line: number): boolean => {
    const document = documentOf(lines)
    const changed = lines.with(line - 1, lines[line - 1]!.replaceAll("\ufffd", "?"))
    return document !== undefined && isDeepStrictEqual(document, documentOf(changed))
  }
  return textOfFile(bytes, { mayBeInvalid: isInComment })
}
