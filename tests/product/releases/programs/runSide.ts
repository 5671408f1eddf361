/** Runs programs on one release, in a process of its own. */

import { spawn } from "node:child_process"
import { join } from "node:path"
import { createInterface } from "node:readline"
import { scaled } from "../../../../packages/node/src/testing/deadlines.ts"
import { withoutThreads } from "../../../../scripts/runTests.ts"
import { type Trace, traceMark } from "./Trace.ts"

/** Virtual time finds a program that waits forever. This deadline only ends one that computes forever. */
const caseMsMax = 120_000

const env = {
  ...process.env,
  ...withoutThreads,
  // The virtual time would jump while another thread compiles a module that the release loads on first use.
  BUN_FEATURE_FLAG_DISABLE_ASYNC_TRANSPILER: "1"
}

/** Yields the trace of each case, or an error if its process has died. The later cases then get a new process. */
export async function* runSide(
  checkout: string,
  cases: ReadonlyArray<string>,
  variables: Readonly<Record<string, string>> = {}
): AsyncGenerator<Trace | Error> {
  for (let done = 0; done < cases.length;) {
    const args = [join(import.meta.dir, "side/main.ts"), checkout, ...cases.slice(done)]
    const child = spawn(process.execPath, args, { env: { ...env, ...variables }, stdio: ["ignore", "pipe", "inherit"] })
    const exited = new Promise((resolve) => child.once("close", (code, signal) => resolve(signal ?? code)))
    const deadline = setTimeout(() => child.kill("SIGKILL"), scaled(caseMsMax))
    const printed: Array<string> = []
    try {
      for await (const line of createInterface({ input: child.stdout })) {
        const [text, trace] = line.split(traceMark)
        if (text !== "" || trace === undefined) printed.push(text)
        if (trace === undefined) continue
        deadline.refresh()
        done++
        yield { ...JSON.parse(trace), printed: printed.splice(0) }
      }
      const end = await exited
      if (end === 0) continue
      done++
      yield new Error(end === "SIGKILL" ? "the program hangs, or was killed" : `its process has ended with ${end}`)
    } finally {
      clearTimeout(deadline)
      child.kill("SIGKILL")
    }
  }
}
