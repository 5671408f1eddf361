import { expect, test } from "bun:test"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { nodeMark } from "../../../packages/embedded/src/directory/engines.ts"
import { loadClaimNode } from "../../../packages/reefkv/src/cluster/claimNode.ts"

test("a new and a restarted node keep their claim after the lock file is deleted", async () => {
  const directory = mkdtempSync(join(tmpdir(), "reefkv-claim-"))
  const claimNode = await loadClaimNode(directory)
  for (const isNew of [true, false]) {
    const claim = claimNode()
    if (isNew) {
      writeFileSync(join(directory, nodeMark), "")
      claim.publish({ host: "a", flags: "", waitsFor: "" })
    }
    rmSync(join(directory, ".node.lock"))
    expect(claimNode()).toBeUndefined()
    claim.release(true)
  }
  rmSync(directory, { recursive: true })
})
