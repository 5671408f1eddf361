/** Tab completion at the prompt, for commands, flags, and the values of flags with a fixed set of choices. */
import type { Completions } from "effect/cli"

type Command = Completions.CommandDescriptor

/** Returns the completions for the last word of `line`, and the word itself. */
export const completeLine = (root: Command, line: string): [continuations: Array<string>, word: string] => {
  const words = line.trimStart().split(/\s+/)
  const word = words.pop() ?? ""
  let command = root
  const flags = [...root.flags]
  for (const before of words) {
    const next = command.subcommands.find(({ name }) => name === before)
    if (next === undefined) continue
    command = next
    flags.push(...next.flags)
  }
  const previous = flags.find(({ name }) => `--${name}` === words.at(-1))
  const candidates =
    previous?.type._tag === "Choice"
      ? previous.type.values
      : word.startsWith("-")
        ? flags.map(({ name }) => `--${name}`)
        : command.subcommands.map(({ name }) => name)
  return [candidates.filter((one) => one.startsWith(word)).map((one) => `${one} `), word]
}
