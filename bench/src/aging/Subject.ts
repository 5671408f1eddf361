/** What `bench aging` needs of a system, and how it looks at its processes and files. */
import { readdirSync, statSync } from "node:fs"
import { join } from "node:path"
import { memoryOf } from "../process/procfs.ts"

export interface Subject {
  /** Writes the keys with these numbers in one transaction. */
  write(numbers: ReadonlyArray<number>, value: Uint8Array): Promise<void>
  /** Reads all `keys` keys that `write` has written. */
  scan(keys: number): Promise<void>
  /** Undefined for a system without queues. */
  readonly queue?: Queue
  /** Undefined for a system without regions, and where they cannot be counted. */
  regions(): Promise<number | undefined>
  readonly pids: ReadonlyArray<number>
  close(): Promise<void>
}

export interface Queue {
  /** Sends so many messages, and resolves when a consumer has processed them. */
  pass(messages: number): Promise<void>
  /** Reads the whole queue, which is empty. */
  scan(): Promise<void>
}

export const mb = 1_000_000

/** The space that the files take. One that is deleted meanwhile takes none. */
export const diskMb = (directory: string): number =>
  readdirSync(directory, { recursive: true, encoding: "utf8" }).reduce(
    (sum, name) => sum + (statSync(join(directory, name), { throwIfNoEntry: false })?.blocks ?? 0) * 512,
    0
  ) / mb

/** Without pages of files, which the system can take back. */
export const memoryMb = (pids: ReadonlyArray<number>): number =>
  pids.reduce((sum, pid) => sum + memoryOf(pid).anonymousBytes, 0) / mb

export const median = (values: ReadonlyArray<number>): number =>
  values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? Number.NaN

/** Runs `step` for each number below `count`, so many at a time. */
export const inParallel = async (count: number, concurrency: number, step: (i: number) => Promise<void>) => {
  let next = 0
  const work = async (): Promise<void> => {
    while (next < count) await step(next++)
  }
  await Promise.all(Array.from({ length: concurrency }, work))
}
