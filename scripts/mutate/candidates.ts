/** Finds the test files that may catch a bug, the most promising first. The record may be older than the tree. */
import { basename, dirname } from "node:path"
import type { Checkout } from "../changed/Checkout.ts"
import { blockFact, fileFact } from "../changed/facts.ts"
import type { TestRecord } from "../changed/record.ts"
import type { Mutant } from "./mutants.ts"

export interface Candidate {
  readonly file: string
  readonly cpuMs: number
  /** Whether the file is in the bug's package. */
  readonly isNear: boolean
}

/** Assumed for a test file that is not in the record. */
const unknownCpuMs = 1_000

const packageOf = (file: string): string => file.split("/", 2).join("/")

/**
 * `outdated` are the test files that `bun run test --changed` would run. They may execute other blocks than the record
 * says.
 */
export const candidatesOf = (
  checkout: Checkout,
  record: TestRecord,
  tests: ReadonlyArray<string>,
  outdated: ReadonlyArray<string>,
  { file, start }: Mutant
): ReadonlyArray<Candidate> => {
  const block = checkout.instrumented(file)?.blocks.findLast((one) => one.start <= start && start < one.end)
  if (block === undefined) throw new Error(`no block of ${file} contains byte ${start}`)
  const [exact, inFile] = [blockFact(file, block), `call\t${file}\t`]
  const executing = tests.filter((test) => record.get(test)?.facts.includes(exact))
  const importing = outdated.filter((test) => checkout.withImports([test]).has(file))
  const edited = importing.filter((test) => !record.get(test)?.facts.includes(fileFact(checkout, test)))
  // If no test has executed this version of the block, those that used the file are the best guess.
  const guess = (): ReadonlyArray<string> => {
    const using = importing.filter((test) => record.get(test)?.facts.some((fact) => fact.startsWith(inFile)))
    return using.length > 0 ? using : importing
  }
  const found = new Set([...(executing.length > 0 ? executing : guess()), ...edited])

  const mirror = file.replace("/src/", "/test/").toLowerCase()
  // A test with the source's name or in its folder is worth more time than another.
  const weightOf = (test: string): number =>
    (packageOf(test) === packageOf(file) ? 1 : 8) *
    (dirname(test).toLowerCase() === dirname(mirror) ? 1 : 2) *
    (basename(test, ".test.ts").toLowerCase() === basename(mirror, ".ts") ? 1 : 8)
  return [...found]
    .map((test) => ({
      file: test,
      cpuMs: record.get(test)?.cpuMs ?? unknownCpuMs,
      isNear: packageOf(test) === packageOf(file)
    }))
    .sort((a, b) => a.cpuMs * weightOf(a.file) - b.cpuMs * weightOf(b.file))
}

/** All files of the bug's package, and the first others until the budget is used up. */
export const withinBudget = (candidates: ReadonlyArray<Candidate>, budgetMs: number): ReadonlyArray<Candidate> => {
  let leftMs = budgetMs
  return candidates.filter(({ cpuMs, isNear }) => {
    if (isNear) return true
    const hasRoom = leftMs > 0
    leftMs -= cpuMs
    return hasRoom
  })
}
