/** Keeps the output of `bun test` in a file, shows the progress, and afterwards prints what the failed files wrote. */
import { closeSync, openSync, readFileSync } from "node:fs"

const progressIntervalMs = 10_000
const failedShownMax = 3

/** Bun prints a file's name whenever the output turns to that file. The text before the first name has the key "". */
const byFile = (output: string, files: ReadonlySet<string>): ReadonlyMap<string, ReadonlyArray<string>> => {
  const lines = new Map<string, Array<string>>()
  let file = ""
  for (const line of Bun.stripANSI(output).split(/\r?\n/)) {
    const name = /^(?:::group::)?(\S+):$/.exec(line)?.[1]?.replaceAll("\\", "/") ?? ""
    if (files.has(name)) file = name
    const own = lines.getOrInsert(file, [])
    if (!files.has(name) && !/^(\(pass\) |✓ |::endgroup::)/.test(line)) own.push(line)
  }
  return lines
}

const isFailure = (line: string): boolean => /\(fail\) |✗ |^# Unhandled error/.test(line)

/**
 * A worker's output and its results reach Bun through different pipes, so the last lines of a file can appear under the
 * name of the next one. A thrown error is therefore shown wherever it is. Bun marks its source with a caret.
 */
const isThrown = (line: string): boolean => /^ *\^$|^error: /.test(line)

/** The output of the files that have failed. If the run broke off, or no file is to blame, it is that of all files. */
export const outputOfFailures = (output: string, files: ReadonlySet<string>): string => {
  const all = [...byFile(output, files)]
  const failed = all.filter(([, lines]) => lines.some(isFailure) || lines.some(isThrown))
  const hasEnded = /\nRan \d+ tests? across .*\s*$/.test(Bun.stripANSI(output))
  const shown = hasEnded && failed.some(([, lines]) => lines.some(isFailure)) ? failed : all
  const texts = shown.map(([file, lines]) => `${file || "bun"}:\n${lines.join("\n")}\n`)
  return texts.join("\n").replace(/\n{3,}/g, "\n\n")
}

/** It names the first failed files, because a run that is interrupted prints nothing else about them. */
export const progressOf = (output: string, files: ReadonlySet<string>): string => {
  const begun = [...byFile(output, files)].filter(([file]) => file !== "")
  const failed = begun.filter(([, lines]) => lines.some(isFailure)).map(([file]) => file)
  const progress = `${begun.length} of ${files.size} files  ${begun.at(-1)?.[0] ?? ""}`
  if (failed.length === 0) return progress
  return `${progress}\n  ${failed.length} with failures: ${failed.slice(0, failedShownMax).join(", ")}`
}

export interface QuietOutput {
  /** For both stdout and stderr, so that their lines stay in order. */
  readonly descriptor: number
  readonly text: () => string
  /** The file that has begun last. */
  readonly lastFile: () => string | undefined
  readonly printFailures: () => void
  readonly close: () => void
}

export const quietOutput = (path: string, files: ReadonlySet<string>): QuietOutput => {
  const descriptor = openSync(path, "a")
  const text = (): string => readFileSync(path, "utf8")
  const timer = setInterval(() => console.log(progressOf(text(), files)), progressIntervalMs)
  return {
    descriptor,
    text,
    lastFile: () => [...byFile(text(), files).keys()].findLast((file) => file !== ""),
    printFailures: () => console.error(outputOfFailures(text(), files)),
    close: () => {
      clearInterval(timer)
      closeSync(descriptor)
    }
  }
}
