/**
 * How a test starts a program. From its sources a process needs over a second of CPU to start, and from the executable a sixth
 * of that. So `bun run test:system` and `bun run conformance` build the executable once, and name it in TEST_EXECUTABLE. The
 * playground always runs the sources.
 */
import { realpathSync } from "node:fs"
import { fileURLToPath } from "node:url"

const inExecutable = /[\\/](?:apps[\\/](store|scheduler|ctl)[\\/]src[\\/]main|src[\\/]cli[\\/]reefkv)\.ts$/

/** The executable has today's code, so it must not replace a program of another release. */
const isOfThisCheckout = (main: string): boolean =>
  realpathSync(main).startsWith(fileURLToPath(new URL("../../../../", import.meta.url)))

/** `main`: the path of a main module, or of an executable. */
export const commandOf = (main: string): Array<string> => {
  const executable = process.env["TEST_EXECUTABLE"]
  const found = inExecutable.exec(main)
  if (executable !== undefined && found !== null && isOfThisCheckout(main))
    return found[1] === undefined ? [executable] : [executable, found[1]]
  return /\.[jt]s$/.test(main) ? [process.execPath, main] : [main]
}
