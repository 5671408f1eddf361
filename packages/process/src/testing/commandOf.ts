/**
 * How a test starts a program. From its sources a process needs over a second of CPU to start, and from the executable a sixth
 * of that. So `bun run test:system` and `bun run conformance` build the executable once, and name it in TEST_EXECUTABLE. The
 * playground and chaos always run the sources.
 */
const inExecutable = /[\\/](?:apps[\\/](store|scheduler|ctl)[\\/]src[\\/]main|src[\\/]cli[\\/]reefkv)\.ts$/

/** `main`: the path of a main module, or of an executable. */
export const commandOf = (main: string): Array<string> => {
  const executable = process.env["TEST_EXECUTABLE"]
  const found = inExecutable.exec(main)
  if (executable !== undefined && found !== null) return found[1] === undefined ? [executable] : [executable, found[1]]
  return /\.[jt]s$/.test(main) ? [process.execPath, main] : [main]
}
