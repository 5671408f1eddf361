/** The results of all hunts on this machine: one line of JSON for each run of a job, oldest first. */
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync } from "node:fs"
import { homedir } from "node:os"
import { join } from "node:path"
import { outcomes, type Result } from "./Job.ts"

/** Outside the repository, so that all clones and worktrees continue one record. */
export const defaultRecordFolder = (): string =>
  join(process.env["XDG_STATE_HOME"] || join(homedir(), ".local/state"), "reefkv-hunt")

/** The number of a job's latest failures whose log and files are kept. */
export const keptFailuresMax = 3

const fileIn = (folder: string): string => join(folder, "results.jsonl")

const textIn = (folder: string): string => (existsSync(fileIn(folder)) ? readFileSync(fileIn(folder), "utf8") : "")

const parse = (line: string): Result | undefined => {
  try {
    const result: Result = JSON.parse(line)
    const isResult = typeof result.job === "string" && outcomes.includes(result.outcome)
    return isResult && Number.isFinite(result.seconds + Date.parse(result.at)) ? result : undefined
  } catch {
    return undefined
  }
}

/** A crash can leave half a line. `onBadLine` gets its place, and the other lines still count. */
export const readResults = (folder: string, onBadLine?: (place: string) => void): ReadonlyArray<Result> =>
  textIn(folder)
    .split("\n")
    .flatMap((line, at) => {
      if (line === "") return []
      const result = parse(line)
      if (result === undefined) onBadLine?.(`${fileIn(folder)}:${at + 1}`)
      return result ?? []
    })

/** One append, so that two hunts can share the record. */
export const saveResult = (folder: string, result: Result): void => {
  mkdirSync(folder, { recursive: true })
  const text = textIn(folder)
  appendFileSync(fileIn(folder), `${text === "" || text.endsWith("\n") ? "" : "\n"}${JSON.stringify(result)}\n`)
  if (result.outcome !== "failed") return
  const failures = readResults(folder).filter(({ job, outcome }) => job === result.job && outcome === "failed")
  const oldest = failures.at(-keptFailuresMax - 1)
  for (const path of [oldest?.log, oldest?.files]) {
    if (path !== undefined) rmSync(path, { recursive: true, force: true })
  }
}
