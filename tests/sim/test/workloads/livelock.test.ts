/** The loop of a store that waits for a snapshot does not run without a pause. */
import { expect, test } from "bun:test"
import { runSeed } from "../../src/runSeed.ts"
import { calmOptions } from "../../src/workloads/scenarios/calm.ts"

const none = new Uint8Array(0)

test("entries that wait while a snapshot is applied do not keep the store's loop busy", () => {
  let passes = 0
  const { failure } = runSeed(
    {
      name: "test/backlog-behind-snapshot",
      what: "a peer has entries to apply while its snapshot is applied",
      options: (seed) => calmOptions(seed),
      play: (run) => {
        run.start()
        const { handle } = run.cluster.stores[0]!.running!
        const [peer] = handle.peers.values()
        const { appliedIndex, raft, region, regionId } = peer!
        const inLoop = (change: () => void): void => void handle.mailbox.put({ type: "result", run: change })
        const snapshot = {
          metadata: { index: appliedIndex + 2, term: raft.term, confState: raft.confState },
          data: none
        }
        inLoop(() => {
          // After a consistency check, later entries wait for the next pass. A snapshot is accepted in this pass.
          peer!.applyBacklog = [{ index: appliedIndex + 1, term: raft.term, kind: 0, data: none }]
          handle.incoming.open({ region, snapshot, estimatedBytes: 0 })
          handle.incoming.move(regionId, {
            state: "staged",
            staged: { regionId, region, snapshot, chunks: 0, bytes: 0 }
          })
          handle.incoming.move(regionId, { state: "applying" })
          handle.touch(peer!)
        })
        const before = handle.counters.passes
        run.forMs(100)
        passes = handle.counters.passes - before
        inLoop(() => {
          peer!.applyBacklog = []
          handle.incoming.close(regionId)
        })
      }
    },
    1
  )
  expect(failure).toBeUndefined()
  expect(passes).toBeGreaterThan(0)
  expect(passes).toBeLessThan(200)
})
