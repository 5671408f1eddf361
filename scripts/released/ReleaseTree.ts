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
import { dirname, join } from "node:path"
import { root, type Tier } from "../tiers.ts"
import { movesSince, type PathToday } from "./moves.ts"

export const testFolder = "packages/reefkv/test"

/** Up to 0.6, the tests in these folders were in `testFolder`. */
const laterTestFolders: ReadonlyArray<string> = ["packages/database/test", "packages/ctl/test/transfer"]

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

const installStep = "bun scripts/install.ts && "

export interface ReleaseTree extends Disposable {
  readonly folder: string
  /** The paths of the files that are the release's own. */
  readonly files: ReadonlySet<string>
  /** The tier that the release gave the file. */
  readonly tierOf: (file: string) => Tier
  /** Parts of the names of the file's tests that the release left to the hunt, although the file is in another tier. */
  readonly variantsOf: (file: string) => ReadonlyArray<string>
  readonly today: PathToday
}

/** The exports of a release's `scripts/tiers.ts`. */
interface ReleasedTiers {
  readonly tierOf: (file: string) => Tier
  readonly huntVariants?: Readonly<Record<string, ReadonlyArray<string>>>
}

const git = async (commit: string, ...args: ReadonlyArray<string>): Promise<Buffer> => {
  const { exitCode, stderr, stdout } = await Bun.$`git ${args}`.cwd(root).quiet().nothrow()
  if (exitCode === 0) return stdout
  throw new Error(
    `The released tests need git and the commit ${commit}. Run "git fetch --unshallow", or use a full clone. (${stderr.toString().trim()})`
  )
}

/** All folders that contain the path, up to ".". */
const parentsOf = (path: string): ReadonlyArray<string> =>
  path === "." ? [] : [dirname(path), ...parentsOf(dirname(path))]

export const releaseTree = async (commit: string): Promise<ReleaseTree> => {
  const present = await git(commit, "ls-tree", "--name-only", commit, ...laterTestFolders)
  const paths = [...fromRelease, ...(present.toString().match(/.+/g) ?? [])]
  const archive = new Bun.Archive(await git(commit, "archive", commit, ...paths))
  const today = await movesSince(commit)
  const folder = realpathSync(mkdtempSync(join(tmpdir(), `reefkv-${commit}-`)))
  await archive.extract(folder)
  for (const path of wiring) rmSync(join(folder, path), { force: true })
  const files = new Set(new Bun.Glob("**").scanSync(folder))
  // Tests run scripts here. Through the links, an install would point the checkout's dependencies at this temporary folder,
  // and `prepare` would rewrite the checkout's tracked files.
  const manifest = JSON.parse(readFileSync(join(root, "package.json"), "utf8").replaceAll(installStep, ""))
  const scripts = { ...manifest.scripts, prepare: undefined }
  writeFileSync(join(folder, "package.json"), JSON.stringify({ ...manifest, scripts }, null, 2))
  const todays = [...new Set(paths.flatMap(parentsOf))].flatMap((parent) =>
    readdirSync(join(root, parent)).map((name) => join(parent, name))
  )
  for (const path of [...todays, ...wiring, "examples/node_modules"]) {
    if (path !== ".git" && !existsSync(join(folder, path))) symlinkSync(join(root, path), join(folder, path))
  }
  const { huntVariants, tierOf }: ReleasedTiers = await import(join(folder, "scripts/tiers.ts"))
  const variantsOf = (file: string): ReadonlyArray<string> => huntVariants?.[file] ?? []
  return { folder, files, tierOf, variantsOf, today, [Symbol.dispose]: () => rmSync(folder, { recursive: true }) }
}
