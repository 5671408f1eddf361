/** Fixed seeds of the applications. `bun run hunt` runs new ones. */
import { expect, test } from "bun:test"
import { applications } from "../../src/applications/index.ts"
import { runApplication } from "../../src/applications/runApplication.ts"

const refusals = ["has-children", "missing-parent", "refusedWithoutDefinition"]

/** A workload, its seeds, and the totals that show that it has checked something. The test ends when all are above 0. */
const fixed: ReadonlyArray<readonly [name: string, seeds: Array<number>, counted: Array<string>]> = [
  ["rows", [1, 2, 3], ["put", "update", "putMany", "taken", "rowsChecked", "entriesChecked"]],
  ["indexes", [1, 2, 3], ["indexed", "searchesWhileFilling", "entriesChecked"]],
  ["live", [1, 2, 3], ["results", "changes", "currentLoops"]],
  ["migrations", [1, 2, 3], ["upgrade", "downgrade", "lockedOut", "rowsChecked"]],
  [
    "queues",
    [2, 3, 4],
    ["furtherRuns", "cancelled", "keptIds", "postponed", "jobTransactions", "messagesChecked", "sendsKept"]
  ],
  ["tenants", [2, 3, 4, 5, 6], ["prioritiesChecked", "groupsAtLimit", "heldByPause", "resent"]],
  ["job-groups", [1], ["ordersChecked", "atHighLimit", "atLowLimit", "rollsBack"]],
  ["job-order", [2], ["singleOrdersChecked", "keptOrdersChecked", "cancelled", "timesOut", "quietPauses"]],
  ["busy-groups", [1], ["ordersChecked", "busyWaitsChecked", "quietWaitsChecked"]],
  ["schedules", [2], ["occurrences", "occurrencesAlone", "occurrencesInSequence", "schedulesStopped"]],
  ["locks", [3, 4], ["leases", "leasesLost", "leasesRenewed"]],
  ["hot-rows", [1], ["committed", "failed", "runsOnUncommitted", "callsChecked"]],
  ["references", [1, 2, 3, 4], [...refusals, "snapshotRacesLost", "serializableRacesLost", "childrenChecked"]],
  ["counters", [1], ["additions", "totalsChecked", "createdWithTtl"]]
]

test.each(fixed)(
  "%s with the seeds %j",
  async (name, seeds, counted) => {
    const application = applications.find((one) => one.name === name)
    const seen = new Set<string>()
    for (const seed of seeds) {
      const { counts, failure } = await runApplication(application, seed)
      expect(failure).toBeUndefined()
      for (const [total, count] of Object.entries(counts)) if (count > 0) seen.add(total)
      if (counted.every((total) => seen.has(total))) break
    }
    expect(counted.filter((total) => !seen.has(total))).toEqual([])
  },
  120_000
)

test("a violation fails the run although the process catches it, and the result has the story", async () => {
  const plan = (run) => ({
    faults: false,
    processes: {
      ada: async (db) => {
        await db.add(["visits"], 1n)
        expect(() => run.assert(false, "the promise is broken")).toThrow("the promise is broken")
      }
    }
  })
  const { failure, trace } = await runApplication({ name: "caught", what: "", plan }, 1)
  expect(failure).toBe("the promise is broken")
  expect(trace.join("\n")).toContain("visits")
})
