/** 1,500 MB grow into a cluster. Only sizes are checked, because times depend on the machine and its load. */
import { expect, test } from "bun:test"
import { fullSizeTimeoutMs, runFullSize } from "./runTiny.ts"

test.skipIf(process.platform !== "linux")(
  "each row is sent once to each node, and the first directory keeps its size",
  async () => {
    const { result } = await runFullSize("grow", "--megabytes", "1500")
    // The snapshots of two replicas, each about three quarters of the files' size.
    expect(result.snapshotBytesPerData).toBeWithin(1, 1.5)
    expect(result.largestSnapshotMb).toBeLessThan(200)
    expect(result.peakDiskPerData).toBeLessThanOrEqual(1.1)
  },
  fullSizeTimeoutMs
)
