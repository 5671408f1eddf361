/** What the commands of the three sweeps do with `--help` and with wrong arguments. */
import { readFileSync } from "node:fs"

/** Prints one line instead of a stack trace, and exits with 2. A failed case exits with 1. */
export const refuse = (problem: string): never => {
  console.error(`${problem.replace(/\.? To specify a positional.*/s, "")} (see --help)`)
  process.exit(2)
}

/** Returns the result of `parse`, and refuses the arguments if it throws. `--help` prints the header comment of `main`. */
export const parseOrExit = <Parsed>(main: string, parse: () => Parsed): Parsed => {
  if (process.argv.includes("--help")) {
    const [, header] = /^\/\*\*\n(.*?)\n \*\//s.exec(readFileSync(main, "utf8"))!
    console.log(header!.replace(/^ \* ?/gm, ""))
    process.exit(0)
  }
  try {
    return parse()
  } catch (error) {
    return refuse((error as Error).message.replaceAll("\n", " "))
  }
}
