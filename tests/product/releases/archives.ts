import { mkdtempSync, readdirSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { hex } from "./sample.ts"

/** The commit of each release, which names the folder of its samples. */
export const releases = {
  "0.1": "306224a8",
  "0.2": "646aee5a",
  "0.3": "4f46eaab",
  "0.4": "8d504068",
  "0.5": "8e2259ae",
  "0.6": "384ad4f6",
  "0.7": "ba76eb20",
  "0.8": "906a403c",
  "0.9": "7d13fa79",
  "0.10": "fcf6233d",
  "0.11": "8ea99af8",
  "0.12": "644d2310",
  "0.13": "7633188e",
  "0.14": "d6b86d60"
}

/** Names like `306224a8/embedded-closed`. */
export const archivesOf = (kind: string): Array<string> => {
  const names = readdirSync(import.meta.dir, { recursive: true, encoding: "utf8" })
    .filter((path) => path.includes(`/${kind}`) && path.endsWith(".tar.gz"))
    .map((path) => path.slice(0, -".tar.gz".length))
  if (names.length === 0) throw new Error(`there is no archive of the kind ${kind}`)
  return names.sort()
}

/** The first release had only raw keys. */
export const hasTransactions = (archive: string): boolean => !archive.startsWith("306224a8")

/** A temporary directory with the files of the archive. */
export const unpack = async (archive: string) => {
  const directory = mkdtempSync(join(tmpdir(), "reefkv-release-"))
  await new Bun.Archive(await Bun.file(join(import.meta.dir, `${archive}.tar.gz`)).bytes()).extract(directory)
  return { directory, [Symbol.dispose]: () => rmSync(directory, { recursive: true }) }
}

/** In the form of the sample's pairs. */
export const pairsIn = async (reader) => (await reader.scan().toArray()).map((pair) => pair.map(hex))

const commits = Object.values(releases)

/** True if this release or a later one has written the archive. */
export const isFrom = (version: keyof typeof releases, archive: string): boolean =>
  commits.slice(commits.indexOf(releases[version])).some((commit) => archive.startsWith(commit))

/** True if the newest release or one of these has written the archive. */
export const isOfNewestOr = (archive: string, ...versions: ReadonlyArray<keyof typeof releases>): boolean =>
  [commits.at(-1), ...versions.map((version) => releases[version])].some((commit) => archive.startsWith(commit))

/** From 0.7 on, SQLite files have digests, and a mark that says whether they need their journal. */
export const hasDigests = (archive: string): boolean => isFrom("0.7", archive)
