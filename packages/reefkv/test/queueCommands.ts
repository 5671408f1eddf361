/** Runs `ctl` in the process of a test, with the calls that change queues. */
import { layerQueueControl } from "@reefkv/process/internal"
import { runWith } from "../../ctl/test/support/runCtl.ts"

export const queueControl = layerQueueControl(() => import("../src/cli/openQueueControl.ts"))

/** The printed text, or the error of the command. */
export const ctlAt = async (endpoint: string, ...args: ReadonlyArray<string>): Promise<string> =>
  [await runWith(queueControl, endpoint, ...args)].flat().join("\n")
