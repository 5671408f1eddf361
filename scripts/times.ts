/** The list of what each test file has cost in its last run. timesPreload.ts measures it. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { root } from "./tiers.ts"

export interface Times {
  /** Includes the processes that the file has started, and the modules that it was the first to load. */
  readonly cpuSeconds: number
  readonly seconds: number
  readonly file: string
}

const listPath = join(root, "out/test-times.tsv")

export const lineOf = ({ cpuSeconds, file, seconds }: Times): string =>
  `${cpuSeconds.toFixed(2)}\t${seconds.toFixed(2)}\t${file}\n`

const costliestFirst = (a: Times, b: Times): number => b.cpuSeconds - a.cpuSeconds

/** The costliest file comes first. A missing list is empty. */
export const readTimes = (path: string): ReadonlyArray<Times> =>
  Array.from(
    (existsSync(path) ? readFileSync(path, "utf8") : "").matchAll(/^(.+)\t(.+)\t(.+)$/gm),
    ([, cpuSeconds, seconds, file = ""]) => ({ cpuSeconds: Number(cpuSeconds), seconds: Number(seconds), file })
  ).sort(costliestFirst)

/** Replaces the lines of these files, and drops those of files that are gone. */
export const recordTimes = (times: ReadonlyArray<Times>, path = listPath): void => {
  const byFile = new Map([...readTimes(path), ...times].map((one) => [one.file, one]))
  const kept = [...byFile.values()].filter(({ file }) => !file.startsWith("../") && existsSync(join(root, file)))
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, kept.sort(costliestFirst).map(lineOf).join(""))
}
