/** The rule for the names of the previous release's manual (manualNames.ts): one may go only if the changelog announces that. */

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
 * Returns the released names that are gone, unless one of the `breaks` says so: "`a` and `b` are gone". Other mentions do not
 * count, because a line also names what to use instead. The name of a removed type, entry or command also stands for its
 * members and flags.
 */
export const unannounced = (
  released: ReadonlyArray<string>,
  present: ReadonlyArray<string>,
  breaks: ReadonlyArray<string>
): ReadonlyArray<string> => {
  const existing = new Set(present.flatMap(withOwners))
  const quoted = breaks
    .flatMap((line) => line.split(". "))
    .flatMap((sentence) => /.* (?:is|are) gone\b/.exec(sentence)?.[0].match(/`[^`]+`/g) ?? [])
  const isAnnounced = (name: string) => !existing.has(name) && quoted.some((text) => mentionOf(name).test(text))
  return released.filter((name) => !present.includes(name) && !withOwners(name).some(isAnnounced))
}
