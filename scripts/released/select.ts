/** Which tests of a release use the public API. The rule reads only the release, so no later change can drop a test. */
import { existsSync, readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { root, type Tier, tierOf } from "../tiers.ts"
import { withCurrentPhrases } from "./phrases.ts"
import { type ReleaseTree, testFolder } from "./ReleaseTree.ts"
import { renamed } from "./renamed.ts"
import { testHashes } from "./singleTests.ts"

export const publicEntry =
  /^reefkv(\/(?!internal)[\w-]+)?$|\/src\/(index|betterAuth|drizzle|engine|engineTesting|keyv|kvConnect|sql|testing|unstorage)\.ts$/

/** An import for its side effect. The groups are the specifier, the package and the file name. */
export const bareImport = /^import "((?:\.\.\/)+([\w-]+)\/src\/(?:[\w-]+\/)*([\w-]+\.ts))"$/gm

/** They test the data of releases, which today's tests open too. */
const ofReleasedData = new Bun.Glob(`${testFolder}/{releases,life}/**`)

/** Tests that name one of these build the package or the executable, which needs a real checkout. */
const builder = /(^|\/)(installable\.ts|scripts\/executable\.ts|house\.sh)$/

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
 * relink.ts finds an internal name wherever it is today, so the path of its import makes no difference. Neither do the order and
 * the line breaks of imports, which the formatter derives from their paths. A renamed internal import counts under
 * today's name, in the whole file.
 */
const withSortedImports = (text: string, resolved: (text: string) => string): string => {
  const imports: Array<string> = []
  const rest = text.replace(/^import (?:type )?\{([^}]*)\} from "(\.[^"]+)"\n/gm, (_, list: string, path: string) => {
    const isInternal = /^(\.\.\/)+([\w-]+\/)?src\//.test(path) && !publicEntry.test(path)
    const origin = isInternal ? "" : resolved(`"${path}"`)
    imports.push(...list.split(",").map((name) => name.trim().replace(/^type /, "") + origin))
    return ""
  })
  const current = (name: string): string => (imports.includes(name) ? (renamed.get(name) ?? name) : name)
  return `${imports.map(current).sort()}\n${resolved(rest.replace(bareImport, "import $2 $3")).replace(/\w+/g, current)}`
}

/** A string that begins with "./" or "../", or that is joined to the folder of the module. */
const relativePath = /(?<=["`])\.\.?\/[\w./-]+|(?<=import\.meta\.dir, ["`])[\w./-]+/g

type Workspace = Pick<ReleaseTree, "folder" | "today">

const withPathsOfToday = (text: string, file: string, { folder, today }: Workspace): string =>
  text.replace(relativePath, (path) => {
    const target = join(dirname(file), path)
    return existsSync(join(folder, target)) ? today(target) : path
  })

/** Comments name test files, and the name of a test file changes with its tier. */
const hashOf = (text: string): number | bigint => Bun.hash(text.replace(/\.(?:system|hunt)(?=\.test\.ts)/g, ""))

/**
 * Equal for two workspaces if the test and its sources have the same text in both, apart from the paths and names of
 * internal imports, the phrases that the runner replaces, the tiers in names of test files, and relative paths that
 * lead to the same file.
 * `today` maps the workspace's paths to today's.
 */
export const fingerprint = (
  folder: string,
  { sources }: ReleasedTest,
  { today }: Pick<ReleaseTree, "today"> = { today: (file) => file }
): string =>
  sources
    .map((file) => {
      if (!existsSync(join(folder, file))) return `${today(file)} false`
      const text = readFileSync(join(folder, file), "latin1")
      if (!file.endsWith(".ts")) return `${today(file)} ${hashOf(text)}`
      const resolved = (part: string): string => withPathsOfToday(part, file, { folder, today })
      return `${today(file)} ${hashOf(withSortedImports(withCurrentPhrases(text), resolved))}`
    })
    .join()

/** The tier of the unchanged copy that today's tests have at the same path or at another, if there is one. */
export const tierOfCopy = (tree: Workspace, test: ReleasedTest, workspace = root): Tier | undefined => {
  const copy = { file: tree.today(test.file), sources: test.sources.map(tree.today) }
  return fingerprint(tree.folder, test, tree) === fingerprint(workspace, copy) ? tierOf(copy.file) : undefined
}

/** Like `fingerprint`, but one for each test of the file. */
export const testPrints = (workspace: Workspace, { file, sources }: ReleasedTest): ReadonlyArray<string> => {
  const { folder, today } = workspace
  const others = fingerprint(folder, { file, sources: sources.filter((source) => source !== file) }, workspace)
  const text = withPathsOfToday(withCurrentPhrases(readFileSync(join(folder, file), "utf8")), file, workspace)
  const originOf = (path: string): string => (path.includes("/src/") && !publicEntry.test(path) ? "" : path)
  return testHashes(text, originOf).map((hash) => `${today(file)} ${hash} ${others}`)
}

/** Those of today's version of the file, if CI runs it. */
export const testPrintsInCi = ({ today }: Workspace, test: ReleasedTest, folder = root): ReadonlyArray<string> => {
  const file = today(test.file)
  if (tierOf(file) === "hunt" || !existsSync(join(folder, file))) return []
  return testPrints({ folder, today: (path) => path }, { file, sources: test.sources.map(today) })
}
