import { execFileSync } from "node:child_process"
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from "node:fs"
import { homedir } from "node:os"
import { join } from "node:path"
import { changesSince } from "../../../scripts/changelog.ts"

const root = join(import.meta.dir, "../../..")
const cache = join(process.env.XDG_CACHE_HOME ?? join(homedir(), ".cache"), "reefkv-releases")

/** The release whose manual must keep working, and the only one that must run beside today's source. */
export const previousRelease = { version: "0.14", commit: "d6b86d60" } as const

/** False in a copy of the sources without their history. */
export const hasCommit = (commit: string): boolean =>
  Bun.which("git") !== null && Bun.spawnSync(["git", "cat-file", "-e", `${commit}^{commit}`], { cwd: root }).success

/** A file of the previous release. `path` is relative to the repository's root. */
export const releasedText = (path: string): string =>
  execFileSync("git", ["show", `${previousRelease.commit}:${path}`], { cwd: root, encoding: "utf8" })

/** The changelog's lines since the previous release that contain the text. */
export const changesWith = (text: string): ReadonlyArray<string> =>
  changesSince(readFileSync(join(root, "CHANGELOG.md"), "utf8"), previousRelease.version).filter((line) =>
    line.includes(text)
  )

/** The folder with the installed sources of a release. It is kept between runs and clones. */
export const checkoutOf = async (commit: string): Promise<string> => {
  const folder = join(cache, commit)
  if (existsSync(folder)) return folder
  mkdirSync(cache, { recursive: true })
  const partial = mkdtempSync(`${folder}-`)
  try {
    await new Bun.Archive(await Bun.$`git archive ${commit}`.cwd(root).arrayBuffer()).extract(partial)
    await Bun.$`${process.execPath} install --frozen-lockfile --production --ignore-scripts`.cwd(partial).quiet()
    // Another run may have been faster.
    if (!existsSync(folder)) renameSync(partial, folder)
  } finally {
    rmSync(partial, { recursive: true, force: true })
  }
  return folder
}
