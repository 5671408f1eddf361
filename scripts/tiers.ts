/** Which command runs which test file, and in which lane. The suffix of a file decides its tier. */
import { join } from "node:path"

/** `quick`: virtual time, or one process. `system`: real processes and browsers. `hunt`: new seeds, and what takes too long. */
export type Tier = "quick" | "system" | "hunt"

/** Tests of the tier `quick` that mostly wait for real timers. They get a process of their own, so that no worker's core is idle. */
const waiting: ReadonlyArray<string> = [
  "packages/reefkv/test/{backup/option,releases/continuous,releases/handover,releases/outbox}.test.ts"
]

/**
 * Tests of the tier `system` that compute or build, and keep no cluster to its timers. They run at a low priority, in the time
 * that the others spend waiting. There a process can get less than a tenth of a core.
 */
const patient: ReadonlyArray<string> = [
  "packages/client/test/{apiVersion,embedded/embedded,tikv/tikvRequests,tikv/tikvStores}.system.test.ts",
  "packages/database/test/collections/bulk/copyFromLimit.system.test.ts",
  "packages/engine-rocksdb/test/crash.system.test.ts",
  "packages/engine-sqlite/test/{crash,log/logJournal}.system.test.ts",
  "packages/reefkv/test/{interrupted/short,package/fromGit}.system.test.ts",
  "packages/reefkv/test/{judge/short,simulation/simulate*}.system.test.ts",
  "packages/sim/test/{mutants/mutants,workloads/scenarios}.system.test.ts",
  "packages/storage/test/recorded.system.test.ts",
  "scripts/{released,typeErrors}.system.test.ts"
]

/**
 * Tests of the tier `system` that install nothing, and so need no network but the loopback. Where the system allows it, they run in a
 * network namespace beside the others. In one namespace, a test could take the port of another test's process while that restarts.
 * This lane should take as long as the other one and the real clients together.
 */
const offline: ReadonlyArray<string> = [
  "apps/{playground,scheduler,store}/test/**",
  "{bench,chaos}/test/**",
  "packages/{archive,client,embedded,engine-sqlite,process,server}/test/**",
  "packages/ctl/test/*",
  "packages/ctl/test/{backup,commands,prompt,raft,recovery}/**",
  "packages/reefkv/test/{kubernetes,life}/**",
  "packages/reefkv/test/{cli/nodeStart,cluster/appNode,cluster/sharedNode,releases/cluster}.system.test.ts",
  "packages/reefkv/test/releases/nodes.system.test.ts",
  "packages/reefkv/test/{cli/directoryTools,convert/convert,open/onlyCopy,restore/commands}.system.test.ts",
  "packages/reefkv/test/salvage/salvage.system.test.ts",
  "packages/reefkv/test/backup/{handover,holder,keysAndKeep,tikv,writers}.system.test.ts",
  "packages/sim/test/disk/disk.test.ts"
]

export const root = join(import.meta.dir, "..")

const isIn = (some: ReadonlyArray<string>, file: string): boolean =>
  some.some((pattern) => new Bun.Glob(pattern).match(file))

export const isWaiting = (file: string): boolean => isIn(waiting, file)

export const isPatient = (file: string): boolean => isIn(patient, file)

export const isOffline = (file: string): boolean => isIn(offline, file) && !isPatient(file)

export const tierOf = (file: string): Tier =>
  /\.hunt\.test\.tsx?$/.test(file) ? "hunt" : /\.system\.test\.tsx?$/.test(file) ? "system" : "quick"

/** Paths from the root, with `/` between their parts, sorted. */
export const testFiles = (): ReadonlyArray<string> =>
  ["packages/*/test/**", "apps/*/test/**", "{bench,chaos,examples}/test/**", "{conformance,scripts}"]
    .flatMap((folder) => [...new Bun.Glob(`${folder}/*.test.{ts,tsx}`).scanSync(root)])
    .map((file) => file.replaceAll("\\", "/"))
    .sort()

export const filesOf = (tier: Tier): ReadonlyArray<string> => testFiles().filter((file) => tierOf(file) === tier)
