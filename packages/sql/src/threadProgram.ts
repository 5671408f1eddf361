/** Locates the program of the SQLite thread. */
import { existsSync } from "node:fs"

/**
 * The possible paths, relative to this file: in the source tree, in the built package, and in the single executable.
 */
const programs = ["./sqlWorker.ts", "./sqlWorker.js", "./packages/sql/src/sqlWorker.js"]

export const findThreadProgram = (): URL | undefined =>
  programs.map((name) => new URL(name, import.meta.url)).find((url) => existsSync(url))

/** The advice at the end of the error message for a thread that cannot start. */
export const threadAdvice =
  'In a bundled program, keep the package reefkv out of the bundle, as an external (in Next.js: serverExternalPackages: ["reefkv"]). SQL also needs the package better-sqlite3'
