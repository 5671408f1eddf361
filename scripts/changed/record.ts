/** The record keeps the last result of each quick test file, and the facts on which that result depends. */
import { existsSync, readFileSync, statSync } from "node:fs"
import { join } from "node:path"
import { cacheOf, git, writeAtomically } from "./Checkout.ts"
import type { Fact } from "./facts.ts"

export interface Entry {
  readonly hasPassed: boolean
  readonly cpuMs: number
  readonly facts: ReadonlyArray<Fact>
}

/** By test file. */
export type TestRecord = ReadonlyMap<string, Entry>

/** Tests share most of their facts, so an entry has one bit for each fact of the record. */
interface Stored {
  readonly facts: ReadonlyArray<Fact>
  readonly entries: ReadonlyArray<readonly [file: string, hasPassed: boolean, cpuMs: number, bits: string]>
}

/** Change the number when facts change their meaning. */
const pathOf = (root: string): string => join(cacheOf(root), "record-1.json.gz")

export const encode = (record: TestRecord): Uint8Array<ArrayBuffer> => {
  const numbers = new Map<Fact, number>()
  for (const { facts } of record.values()) for (const fact of facts) numbers.getOrInsert(fact, numbers.size)
  const entries = [...record].map(([file, { cpuMs, facts, hasPassed }]) => {
    const bits = Buffer.alloc(Math.ceil(numbers.size / 8))
    for (const fact of facts) {
      const at = numbers.get(fact) as number
      bits[at >> 3] = (bits[at >> 3] as number) | (1 << (at & 7))
    }
    return [file, hasPassed, cpuMs, bits.toString("base64")] as const
  })
  return Bun.gzipSync(JSON.stringify({ facts: [...numbers.keys()], entries } satisfies Stored))
}

export const decode = (bytes: Uint8Array<ArrayBuffer>): TestRecord => {
  const { entries, facts }: Stored = JSON.parse(Buffer.from(Bun.gunzipSync(bytes)).toString())
  return new Map(
    entries.map(([file, hasPassed, cpuMs, text]) => {
      const bits = Buffer.from(text, "base64")
      return [file, { hasPassed, cpuMs, facts: facts.filter((_, at) => (bits[at >> 3] as number) & (1 << (at & 7))) }]
    })
  )
}

const worktreesOf = (root: string): ReadonlyArray<string> => {
  try {
    return git(root, "worktree", "list", "--porcelain").match(/(?<=^worktree ).*/gm) ?? []
  } catch {
    // The tests also run in an unpacked archive, and on a machine without git.
    return []
  }
}

const newestOfOtherWorktrees = (root: string): string | undefined =>
  worktreesOf(root)
    .map(pathOf)
    .filter((path) => existsSync(path))
    .sort((a, b) => statSync(b).mtimeMs - statSync(a).mtimeMs)[0]

/** A work tree without a record starts from the newest one of the repository's other work trees. */
export const readRecord = (root: string): TestRecord => {
  const path = existsSync(pathOf(root)) ? pathOf(root) : newestOfOtherWorktrees(root)
  if (path === undefined) return new Map()
  try {
    return decode(new Uint8Array(readFileSync(path)))
  } catch (error) {
    console.log(`The record ${path} cannot be read, and is ignored: ${error}`)
    return new Map()
  }
}

export const writeRecord = (root: string, record: TestRecord): void => writeAtomically(pathOf(root), encode(record))
