/** Runs `ctl` in the process of a test. */
import { runAt } from "../../packages/ctl/test/support/runCtl.ts"

/** The printed text, or the error of the command. */
export const ctlAt = async (endpoint: string, ...args: ReadonlyArray<string>): Promise<string> =>
  [await runAt(endpoint, ...args)].flat().join("\n")
