/** Every feature of the library on one API version: first on stable regions, then while they split and merge. */
import { check, runPart } from "../checks.ts"
import { startCluster } from "../clients.ts"
import { adapters } from "../features/adapters.ts"
import { queues } from "../features/queues.ts"
import { rawKeys } from "../features/rawKeys.ts"
import { runScenario } from "../features/Scenario.ts"
import { groupsOf, runFeatures } from "../features/sweep.ts"
import { transactions } from "../features/transactions.ts"
import { watches } from "../features/watches.ts"
import { splitAndMerge } from "../splitAndMerge.ts"

const apiVersion = process.argv[2] === "V2" ? "V2" : "V1"
/** Many scenarios mostly wait. */
const scenariosAtOnce = 3

type Check = readonly [title: string, run: (name: string) => Promise<void>]

const namesInUse = new Set<string>()

const runAll = async (prefix: string, checksAtOnce: number, checks: ReadonlyArray<Check>): Promise<void> => {
  const waiting = checks.entries()
  const work = async () => {
    for (const [at, [title, run]] of waiting) {
      const name = `${prefix}${at}_`
      namesInUse.add(name)
      await check(title, () => run(name))
      namesInUse.delete(name)
    }
  }
  await Promise.all(Array.from({ length: checksAtOnce }, work))
}

await runPart(async () => {
  // With V1, raw keys and transactions cannot share a cluster.
  await check("raw keys", async () => {
    await using cluster = await startCluster({ apiVersion })
    await runScenario(cluster, "raw", rawKeys)
  })
  await using cluster = await startCluster({ apiVersion })
  // It restores raw keys too. The part `move-v1` restores into V1.
  if (apiVersion === "V2") await check("restore", () => runFeatures(cluster, "empty", ["restore"]))
  const groups = groupsOf(apiVersion).map((names): Check => [names.join(", "), (id) => runFeatures(cluster, id, names)])
  await runAll("stable", 1, groups)
  console.log("while regions split and merge:")
  const changing = await splitAndMerge(cluster, namesInUse)
  await runAll("changing", 1, groups)
  const scenarios = Object.entries({ ...transactions, ...queues, ...adapters, ...watches })
  await runAll(
    "scenario",
    scenariosAtOnce,
    scenarios.map(([title, run]) => [title, (name) => runScenario(cluster, name, run)])
  )
  await check("regions have changed", changing.stop)
})
