/**
 * The names that users' programs, scripts and monitoring rely on. scripts/publicNames lists today's names of each kind. The check
 * reads those lists from the commit of the previous release, so no edit of a list can silence it.
 */
import { type Entry, exportsOf, memberNamesOf, resolve, variantsOf } from "./declarations.ts"
import type { CommandDoc } from "./observe.ts"

/** Exports with their methods and options, the reasons of errors and the types of events. */
export const exportNames = (entries: ReadonlyArray<Entry>): ReadonlyArray<string> =>
  entries.flatMap(({ source, specifier }) =>
    exportsOf(source).flatMap((name) => {
      const declarations = resolve(source, name)
      const members = declarations.flatMap(memberNamesOf).map((member) => `#${member}`)
      return ["", ...members, ...declarations.flatMap(variantsOf)].map((suffix) => `${specifier} ${name}${suffix}`)
    })
  )

/** Commands, their flags, and the choices of flags. */
export const commandNames = (commands: ReadonlyArray<CommandDoc>): ReadonlyArray<string> =>
  commands.flatMap(({ alias, flags, path }) => [
    path,
    ...(alias === undefined ? [] : [path.replace(/\S+$/, alias)]),
    ...flags.flatMap(({ aliases, choices, name }) =>
      [`--${name}`, ...aliases, ...choices.map((choice) => `--${name} ${choice}`)].map((flag) => `${path} ${flag}`)
    )
  ])

const separators = /[ #=]/g

/** The name and everything that contains it: `reefkv Db#close` gives `reefkv`, `reefkv Db` and itself. */
const withOwners = (name: string): ReadonlyArray<string> => [
  ...name.matchAll(separators).map(({ index }) => name.slice(0, index)),
  name
]

/** Matches the last word of a name, as users write it, but not as a part of a longer word. A gRPC method needs no service. */
const mentionOf = (name: string): RegExp => {
  const word = name.replace(/^.*[ #=]|^\/[\w.]+\//, "")
  return new RegExp(`(?<![\\w-])${RegExp.escape(word)}(?![\\w/-])`)
}

/**
 * Returns the released names that are gone, unless one of the `breaks` has the name in backticks. The name of a removed type,
 * entry or command also stands for its members and flags.
 */
export const unannounced = (
  released: ReadonlyArray<string>,
  present: ReadonlyArray<string>,
  breaks: ReadonlyArray<string>
): ReadonlyArray<string> => {
  const existing = new Set(present.flatMap(withOwners))
  const quoted = breaks.flatMap((line) => line.match(/`[^`]+`/g) ?? [])
  const isAnnounced = (name: string) => !existing.has(name) && quoted.some((text) => mentionOf(name).test(text))
  return released.filter((name) => !present.includes(name) && !withOwners(name).some(isAnnounced))
}
