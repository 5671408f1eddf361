/** Each planted bug of inLeases.ts makes its scenario fail, and for the expected reason. */
import { expect, test } from "bun:test"
import { sampleOf } from "../../../../scripts/sample.ts"
import { inLeases } from "../../src/mutants/inLeases.ts"
import { run } from "./runSim.ts"

const finders: ReadonlyArray<readonly [mutant: string, scenario: string, says: string]> = [
  ["removed-peer-serves", "removed-replica", "without its row"],
  ["second-split-hides-first", "second-split", "some of its keys belong to"],
  ["split-forgets-promises", "split-keeps-promise", "although it has promised"],
  ["vote-in-own-term", "vote-in-own-term", "although it has promised"],
  ["role-change-forgets-round", "late-timeout-now", "another peer was elected"],
  ["restart-forgets-round", "late-timeout-now-after-restart", "another peer was elected"],
  ["lease-outlives-suspension", "suspended-leader", "another peer was elected"],
  ["timestamps-after-suspension", "suspended-scheduler", "would issue timestamps"],
  ["clock-step-ends-lease-for-good", "clock-steps", "the leader has no lease"],
  ["lease-ignores-timestamps", "both-clocks-stop", "an update is lost"],
  ["short-pauses-forgotten", "short-pauses", "an update is lost"],
  ["lease-ignores-client-clock", "raw-reads", "was overwritten"],
  ["reference-after-pause", "raw-reads-without-reference", "was overwritten"],
  ["queued-read-ignores-client-clock", "raw-reads", "was overwritten"],
  ["old-commit-timestamp", "old-timestamp-two-phases", "an update is lost"],
  ["new-leader-trusts-scheduler-lease", "old-timestamp-new-leader", "an update is lost"],
  ["follower-wakes-alone", "requests-to-sleeping-followers", "a follower answered"]
]

test.each(sampleOf(finders, (_, at) => at === 0))(
  "%s is found by scenario/lease/%s",
  (mutant, scenario, says) => {
    const { exitCode, out } = run("--seed", "1", "--workload", `scenario/lease/${scenario}`, "--mutant", mutant)
    expect(out).toContain(says)
    expect(exitCode).toBe(1)
  },
  120_000
)

test("every planted bug has a scenario", () => {
  expect(finders.map(([mutant]) => mutant)).toEqual(Object.keys(inLeases))
})
