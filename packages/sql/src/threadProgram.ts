/** Locates the program of the SQLite thread. */
import { existsSync } from "node:fs"

/** Relative to this file: in the source tree, in the built package, and in the single executable. */
const programs = ["./sqlWorker.ts", "./sqlWorker.js", "./packages/sql/src/sqlWorker.js"]

export const findThreadProgram = (): URL | undefined =>
  programs.map((name) => new URL(name, import.meta.url)).find((url) => existsSync(url))

/** Ends the error of a thread that cannot start. */
export const threadAdvice = "If the program is bundled, mark the package reefkv as external"
