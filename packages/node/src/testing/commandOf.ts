/**
 * Chooses the command with which a test starts a program. A process needs over a second of CPU to start from the
 * sources, and a sixth of that from the executable. `bun run test:system` and `bun run conformance` therefore build the
 * executable once and put its path in TEST_EXECUTABLE. The playground always runs from the sources.
 */
import { realpathSync } from "node:fs"
import { fileURLToPath } from "node:url"

const inExecutable = /[\\/](?:apps[\\/](store|scheduler|ctl)[\\/]src[\\/]main|src[\\/]cli[\\/]reefkv)\.ts$/

/**
 * Whether `main` is inside this checkout. The executable is built from this checkout, so it must not replace a program
 * of another release.
 */
const isOfThisCheckout = (main: string): boolean =>
  realpathSync(main).startsWith(fileURLToPath(new URL("../../../../", import.meta.url)))

/** The command that runs `main`, which is the path of a main module or of an executable. */
export const commandOf = (main: string): Array<string> => {
  const executable = process.env["TEST_EXECUTABLE"]
  const found = inExecutable.exec(main)
  if (executable !== undefined && found !== null && isOfThisCheckout(main))
    return found[1] === undefined ? [executable] : [executable, found[1]]
  return /\.[jt]s$/.test(main) ? [process.execPath, main] : [main]
}
