/** The lag of a continuous backup in a folder, from the times at which its files appeared. */
import { existsSync, readdirSync, statSync } from "node:fs"
import { basename, join } from "node:path"
import { logName, makeFolderArchive, readLogObject } from "@reefkv/backup"
import { physicalMsOf } from "@reefkv/wire"
import { Effect } from "effect"

const sampleEveryMs = 10
const samplesPerSecond = 1_000 / sampleEveryMs

export interface Period {
  readonly fromMs: number
  readonly untilMs: number
}

export const filesIn = (folder: string): ReadonlyArray<string> =>
  readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.name.startsWith("."))
    .map(({ name, parentPath }) => join(parentPath, name))

/**
 * For each whole second of the periods, the highest age of a commit that the archive lacked. In milliseconds, ascending. A second can
 * consist of the end of one period and the start of the next.
 */
export const lagsOf = async (folder: string, periods: ReadonlyArray<Period>): Promise<ReadonlyArray<number>> => {
  if (existsSync(join(folder, "merged"))) throw new Error("merged objects have lost their times: use fewer rounds")
  const archive = makeFolderArchive(folder)
  const objects: Array<{ readonly firstCommitMs: number; readonly appearedMs: number }> = []
  // The writer deletes the objects before its first base, so the numbers do not begin at 1.
  const numbers = filesIn(join(folder, "log")).map((path) => Number(basename(path)))
  for (const number of numbers.sort((a, b) => a - b)) {
    const [first] = (await Effect.runPromise(readLogObject(archive, number))).changes
    // The file gets its name after its sync, and that sets this time.
    const appearedMs = statSync(join(folder, logName(number))).ctimeMs
    if (first !== undefined) objects.push({ firstCommitMs: physicalMsOf(first.commitTs), appearedMs })
  }
  const lags: Array<number> = []
  for (const { fromMs, untilMs } of periods) {
    for (let ms = fromMs; ms < untilMs; ms += sampleEveryMs) {
      const next = objects.find(({ appearedMs }) => appearedMs > ms)
      lags.push(Math.max(0, ms - (next?.firstCommitMs ?? ms)))
    }
  }
  return Array.from({ length: Math.floor(lags.length / samplesPerSecond) }, (_, second) =>
    Math.max(...lags.slice(second * samplesPerSecond, (second + 1) * samplesPerSecond))
  ).sort((a, b) => a - b)
}
