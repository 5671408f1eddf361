/** Lays out the help of the command line library: the common flags first, and no line wider than the terminal. */
import { stripVTControlCharacters as withoutColours } from "node:util"
import { wrapWords } from "@reefkv/wire"
import { Context, Effect, Layer } from "effect"
import { CliOutput, type HelpDoc, TerminalCapabilities } from "effect/cli"

/**
 * An annotation for a command with many flags. It names the flags that most people need, which the help lists first.
 */
export const CommonFlags = Context.Reference<ReadonlyArray<string>>("reefkv/process/CommonFlags", {
  defaultValue: () => []
})

const columnsWithoutTerminal = 100
/** If fewer columns than this remain beside a flag, its description begins on the next line. */
const descriptionColumnsMin = 45
const descriptionIndent = 6

/**
 * Returns the width of the terminal. stderr is checked too, because it is still the terminal when the help is piped to
 * a pager.
 */
export const helpColumns = (): number =>
  process.stdout.columns || process.stderr.columns || Number(process.env["COLUMNS"]) || columnsWithoutTerminal

/** Wraps a paragraph, or an indented row whose name and description are at least two spaces apart. */
export const wrapHelpLine = (line: string, columns: number): string => {
  const row = /^( +\S.*? {2,})(\S.*)$/.exec(line)
  const [, head = "", text = ""] = row ?? /^( *)(.*)$/s.exec(line) ?? []
  const headColumns = withoutColours(head).length
  const isBelow = row !== null && columns - headColumns < descriptionColumnsMin
  if (!isBelow && withoutColours(line).length <= columns) return line
  const indent = isBelow ? descriptionIndent : headColumns
  const newLine = `\n${" ".repeat(indent)}`
  return (isBelow ? head.trimEnd() + newLine : head) + wrapWords(text, columns - indent).join(newLine)
}

export const formatHelp = (doc: HelpDoc.HelpDoc, columns: number, colors: boolean): string => {
  const names = Context.get(doc.annotations, CommonFlags)
  const common = names.flatMap((name) => doc.flags.filter((flag) => flag.name === name))
  const others = doc.flags.filter((flag) => !common.includes(flag))
  const text = CliOutput.defaultFormatter({ colors }).formatHelpDoc({ ...doc, flags: [...common, ...others] })
  // A command must stay on one line, so that it can be copied.
  const commands = [doc.usage, ...(doc.examples ?? []).map(({ command }) => command)]
  const firstOther = common.length === 0 ? undefined : others[0]
  return text
    .split("\n")
    .flatMap((line) => {
      const plain = withoutColours(line).trim()
      if (commands.includes(plain)) return [line]
      const startsOthers = firstOther !== undefined && plain.split(/[ ,]/)[0] === `--${firstOther.name}`
      const title = colors ? "\x1b[1mMORE FLAGS\x1b[0m" : "MORE FLAGS"
      return [...(startsOthers ? ["", title] : []), wrapHelpLine(line, columns)]
    })
    .join("\n")
}

export const layerHelp = Layer.effect(CliOutput.Formatter)(
  Effect.gen(function* () {
    const colors = (yield* TerminalCapabilities.TerminalCapabilities).canColor
    return {
      ...CliOutput.defaultFormatter({ colors }),
      formatHelpDoc: (doc: HelpDoc.HelpDoc) => formatHelp(doc, helpColumns(), colors)
    }
  })
)
