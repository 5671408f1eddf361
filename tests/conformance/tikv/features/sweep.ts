/** The table of all features in tests/product/pairs, which compares their results with a model. */
import { deepEqual } from "node:assert/strict"
import { join } from "node:path"
import type { ConnectOptions, DatabaseEvent } from "reefkv"
import { paired } from "../../../product/pairs/cases.ts"
import { features } from "../../../product/pairs/features/all.ts"
import { laneNames } from "../../../product/pairs/Model.ts"
import { runCase } from "../../../product/pairs/runCase.ts"
import { connectTo, startCtl } from "../clients.ts"
import type { TikvCluster } from "../TikvCluster.ts"
import { isProblem } from "./Scenario.ts"

/** V1 forbids raw writes beside transactions. `incremental-backup` makes a full backup too. */
const withRawKeys = ["raw-keys", "backup"]

/** The features that wait for leases come together, so that only one group waits. */
export const groupsOf = (apiVersion: "V1" | "V2"): Array<Array<string>> => {
  const names = paired
    .filter((name) => apiVersion === "V2" || !withRawKeys.includes(name))
    .sort((a, b) => Number(features[a]?.waitsForLeases ?? false) - Number(features[b]?.waitsForLeases ?? false))
  return [...Map.groupBy(names, (_, at) => Math.floor((names.length - 1 - at) / laneNames.length)).values()]
}

/** Runs the features at the same time. `id` begins the names of their collections. */
export const runFeatures = async (
  cluster: TikvCluster,
  id: string,
  names: ReadonlyArray<string>,
  options: ConnectOptions = {}
): Promise<void> => {
  const events: Array<DatabaseEvent> = []
  await using db = await connectTo(cluster, { ...options, onEvent: (event) => void events.push(event) })
  const confirm = async () => deepEqual(events.filter(isProblem), [])
  const place = {
    id,
    folder: join(cluster.workplace.directory, id),
    archive: join(cluster.workplace.directory, "archive")
  }
  await using stack = new AsyncDisposableStack()
  if (names.some((name) => features[name]?.needsArchive))
    stack.adopt(startCtl(cluster, "backup", place.archive, "--follow"), async (backup) => void (await backup.stop()))
  await runCase({ way: "one-node", names }, { db, isEmbedded: false, confirm }, place)
}
