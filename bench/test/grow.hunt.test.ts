/** The growth of an embedded database into three real processes, with regions that are scaled down as much as the data. */
import { expect, test } from "bun:test"
import { runTiny, timeoutMs } from "./runTiny.ts"

test.skipIf(process.platform === "win32")(
  "a region that is too large for a node splits before it is sent, and the cluster survives the first instance",
  async () => {
    const { result } = (await runTiny(["grow"])).json.grow
    expect(result.regions).toBeGreaterThan(4)
    // A region has at most 1.5 MiB, and the whole database 8 MB.
    expect(result.largestSnapshotMb).toBeWithin(0.5, 3)
  },
  timeoutMs
)
