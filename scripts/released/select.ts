/** Which tests of a release use the public API. The rule reads only the release, so no later change can drop a test. */
import { existsSync, readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { withCurrentPhrases } from "./phrases.ts"
import { type ReleaseTree, testFolder } from "./ReleaseTree.ts"
import { renamed } from "./renamed.ts"

export const publicEntry =
  /^reefkv(\/(?!internal)[\w-]+)?$|\/src\/(index|betterAuth|keyv|kvConnect|testing|unstorage)\.ts$/

/** They test the data of releases, which today's tests open too. */
const ofReleasedData = new Bun.Glob(`${testFolder}/{releases,life}/**`)

/** Tests that name one of these build the package or the executable, which needs a real checkout. */
const builder = /\/(installable\.ts|scripts\/executable\.ts|house\.sh)$/

export interface ReleasedTest {
  readonly file: string
  /** The file, and all files of the release that it imports or names, directly or not. */
  readonly sources: ReadonlyArray<string>
}

const textOf = (tree: ReleaseTree, file: string): string => readFileSync(join(tree.folder, file), "utf8")

const quotedPaths = (tree: ReleaseTree, file: string): ReadonlyArray<string> =>
  /\.[cm]?[jt]s$/.test(file) ? (textOf(tree, file).match(/(?<=")[\w./-]+(?=")/g) ?? []) : []

const sourcesOf = (tree: ReleaseTree, file: string): ReadonlyArray<string> => {
  const sources = new Set([file])
  for (const source of sources) {
    const guides = textOf(tree, source).match(/(?<=\bguide\(")[\w-]+/g) ?? []
    for (const path of [...quotedPaths(tree, source), ...guides.map((name) => `${name}.md`)]) {
      // Tests name a guide without its folder.
      for (const named of [join(dirname(source), path), join("docs/guide", path)]) {
        if (tree.files.has(named)) sources.add(named)
      }
    }
  }
  return [...sources]
}

/** It imports a public entry, or gets a `Database` on a store of the test. */
const usesApi = (tree: ReleaseTree, file: string): boolean =>
  quotedPaths(tree, file).some((path) => publicEntry.test(path)) ||
  /from "reefkv"|(\.process|\bmakeDatabase)\(/.test(textOf(tree, file))

export const publicTests = (tree: ReleaseTree): ReadonlyArray<ReleasedTest> =>
  [...tree.files]
    .filter((file) => file.endsWith(".test.ts") && !ofReleasedData.match(file))
    .sort()
    .map((file) => ({ file, sources: sourcesOf(tree, file) }))
    .filter(({ sources }) => sources.some((source) => usesApi(tree, source)))
    .filter(({ sources }) => !sources.flatMap((source) => quotedPaths(tree, source)).some((path) => builder.test(path)))

/**
 * relink.ts finds an internal name wherever it is today, so the path of its import makes no difference. Neither does the position
 * of that import, which the formatter sorts by path. A renamed import counts under today's name, in the whole file.
 */
const withoutInternalPaths = (text: string): string => {
  const names: Array<string> = []
  const rest = text.replace(
    /^import (?:type )?\{([^}]*)\} from "((?:\.\.\/)+(?:[\w-]+\/)?src\/[^"]+)"\n/gm,
    (statement, list: string, path: string) => {
      if (publicEntry.test(path)) return statement
      names.push(...list.split(",").map((name) => name.trim().replace(/^type /, "")))
      return ""
    }
  )
  const current = (name: string): string => (names.includes(name) ? (renamed.get(name) ?? name) : name)
  return `${names.map(current).sort()}\n${rest.replace(/\w+/g, current)}`
}

/**
 * Equal for two workspaces if the test and its sources have the same bytes in both, apart from the paths and names of internal
 * imports and the phrases that the runner replaces.
 */
export const fingerprint = (folder: string, { sources }: ReleasedTest): string =>
  sources
    .map((file) => {
      const path = join(folder, file)
      if (!existsSync(path)) return `${file} false`
      const text = readFileSync(path, "latin1")
      return `${file} ${Bun.hash(withoutInternalPaths(file.endsWith(".ts") ? withCurrentPhrases(text) : text))}`
    })
    .join()
