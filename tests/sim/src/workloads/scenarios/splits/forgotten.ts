/** Scenarios in which a region is above its limit, and no further write reminds its leader of that. */
import { pdpb } from "@reefkv/wire"
import type { Scenarios } from "../calm.ts"
import type { Steps } from "../steps.ts"

const limits = { regionMaxBytes: 3_000, regionSplitBytes: 2_000 }
const untilSplit = (s: Steps): void => s.until("the region is split", () => s.countOf("SplitApplied") > 0)

export const forgottenSplits: Scenarios = {
  "split-check-outlives-the-leadership": {
    what: "a region is split although its leader had lost the leadership when the split check ended, and leads again",
    options: { store: { ...limits, splitCheckIntervalMs: 500 } },
    plot: (s, { store, region, followers: [other] }) => {
      const { services } = store.running!.handle
      const { splitCheck } = services.workers
      const { submit } = splitCheck
      const held: Array<Parameters<typeof submit>> = []
      Object.assign(splitCheck, { submit: (...task: Parameters<typeof submit>) => held.push(task) })
      s.put("a", "v".repeat(2_100))
      s.put("w00", "v".repeat(2_100))
      s.until("the check begins", () => held.length > 0)
      Object.assign(splitCheck, { submit })
      // The other leader must not split the region in the meantime.
      s.hand(({ label }) => (label === "AskBatchSplit" ? "lose" : "pass"))
      s.transferLeader("w00", other)
      s.world.after(0, store.host, () => submit.apply(splitCheck, held[0]!))
      s.until("the check ends", () => !store.running!.handle.peers.get(region.id)!.splitCheckPending)
      s.transferLeader("w00", store)
      s.hand(undefined)
      untilSplit(s)
    }
  },
  "last-write-passes-the-limit": {
    what: "a region is split if one small write takes it above its limit just after it was measured",
    options: { store: limits },
    plot: (s) => {
      s.put("a", "v".repeat(2_100))
      // Overwrites raise only the estimate, and so cause a check.
      for (let i = 0; i < 2; i++) s.put("b", "v".repeat(850))
      s.until("the region is measured", () => s.countOf("SplitChecked") > 0)
      s.put("c", "v".repeat(80))
      untilSplit(s)
    }
  },
  "halving-finds-no-key": {
    what: "a region is split by size although the scheduler's request to halve it has found no key",
    options: { store: { ...limits, splitCheckIntervalMs: 500 } },
    plot: (s, { store, region }) => {
      const { handle } = store.running!
      s.until("a round of checks has just passed", () => handle.nextSplitCheckMs - handle.nowMs > 450)
      s.put("a", "v".repeat(2_100))
      s.put("b", "v".repeat(3_000))
      const step = pdpb.RegionHeartbeatResponse.create({
        regionId: region.id,
        splitRegion: pdpb.SplitRegion.create({})
      })
      s.world.after(0, store.host, () => handle.mailbox.offer({ type: "operatorStep", step }, 1))
      s.until("the region is measured", () => s.countOf("SplitChecked") > 0)
      s.assert(s.countOf("SplitAsked") === 0, "the check has found a key")
      untilSplit(s)
    }
  }
}
