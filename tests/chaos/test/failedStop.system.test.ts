/** The exit code passes through two processes: the store's and the node's. */
import { join } from "node:path"
import { freeAddresses, makeWorkplace } from "@reefkv/node/testing"
import { expectFailedStop } from "./failingSyncs.ts"
import { tracedTest } from "./tracedTest.ts"

tracedTest("a node exits with 1 if a sync fails at the stop of its second store", async () => {
  await using place = makeWorkplace()
  const args = ["node", "--data", place.directory, "--host", ...freeAddresses(1), "--stores", "2"]
  await expectFailedStop(
    [join(place.directory, "store-2/raft.db")],
    args,
    /^node .*listening/m,
    /^error: .*closing raft.db.*FSYNC/m
  )
})
