/** Divides the tier `quick` into the files of `bun run test`, and the slow ones that slowTests.txt lists. */
import { readFileSync } from "node:fs"
import { join } from "node:path"

export const slowFiles: ReadonlyArray<string> =
  readFileSync(join(import.meta.dir, "slowTests.txt"), "utf8").match(/^[^#\s]\S*/gm) ?? []

export type Part = "short" | "slow" | "all"

export const filesOfPart = (part: Part, quick: ReadonlyArray<string>): ReadonlyArray<string> =>
  part === "all" ? quick : quick.filter((file) => slowFiles.includes(file) === (part === "slow"))

/** `bun test` ignores a flag that it does not know. With only such arguments it would run every tier, also the hunt. */
export const selectsNothing = (args: ReadonlyArray<string>): boolean =>
  args.length > 0 && args.every((argument) => /^-(?!t|-test-name-pattern|-grep)/.test(argument))
