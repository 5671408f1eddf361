/** A temporary workspace with the tests, examples and manual of a release, from git. All else in it is a link to today's files. */
import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync
} from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { root, type Tier } from "../tiers.ts"
import { movesSince, type PathToday } from "./moves.ts"

export const testFolder = "packages/reefkv/test"

/** Some tests run the programs of the manual. */
const fromRelease: ReadonlyArray<string> = [
  testFolder,
  "examples",
  "docs",
  "README.md",
  "packages/reefkv/README.md",
  "scripts/publicNames",
  "scripts/tiers.ts"
]

/** These put a database together from internal parts and have no test, so they must be of the same age as the source. */
export const wiring: ReadonlyArray<string> = [`${testFolder}/virtualStore.ts`]

export interface ReleaseTree extends Disposable {
  readonly folder: string
  /** The paths of the files that are the release's own. */
  readonly files: ReadonlySet<string>
  readonly tierOf: (file: string) => Tier
  readonly today: PathToday
}

const archiveOf = async (commit: string): Promise<Bun.Archive> => {
  const { exitCode, stderr, stdout } = await Bun.$`git archive ${commit} ${fromRelease}`.cwd(root).quiet().nothrow()
  if (exitCode === 0) return new Bun.Archive(stdout)
  throw new Error(
    `The released tests need git and the commit ${commit}. Run "git fetch --unshallow", or use a full clone. (${stderr.toString().trim()})`
  )
}

export const releaseTree = async (commit: string): Promise<ReleaseTree> => {
  const archive = await archiveOf(commit)
  const today = await movesSince(commit)
  const folder = realpathSync(mkdtempSync(join(tmpdir(), `reefkv-${commit}-`)))
  await archive.extract(folder)
  for (const path of wiring) rmSync(join(folder, path), { force: true })
  const files = new Set(new Bun.Glob("**").scanSync(folder))
  // A test may run `bun install` here. Through the links, `prepare` would then build in the checkout and rewrite its tracked files.
  const manifest = JSON.parse(readFileSync(join(root, "package.json"), "utf8"))
  const scripts = { ...manifest.scripts, prepare: undefined }
  writeFileSync(join(folder, "package.json"), JSON.stringify({ ...manifest, scripts }, null, 2))
  const todays = [".", "packages", "packages/reefkv", "scripts"].flatMap((parent) =>
    readdirSync(join(root, parent)).map((name) => join(parent, name))
  )
  for (const path of [...todays, ...wiring, "examples/node_modules"]) {
    if (path !== ".git" && !existsSync(join(folder, path))) symlinkSync(join(root, path), join(folder, path))
  }
  const { tierOf }: Pick<ReleaseTree, "tierOf"> = await import(join(folder, "scripts/tiers.ts"))
  return { folder, files, tierOf, today, [Symbol.dispose]: () => rmSync(folder, { recursive: true }) }
}
