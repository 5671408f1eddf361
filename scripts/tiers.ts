/** Which command runs which test file. A file that no pattern names is in the tier `quick`. */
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
  "packages/client/test/{apiVersion,embedded,tikvRequests,tikvStores}.test.ts",
  "packages/engine-{rocksdb,sqlite}/test/{crash,logJournal}.test.ts",
  "packages/reefkv/test/{fromGit,interrupted/short,tikv/collections,tikv/jobs}.system.test.ts",
  "packages/reefkv/test/{judge/short,simulate*}.test.ts",
  "packages/sim/test/{applications.system,disk,mirror,mutants,scenarios,seeds,transactions}.test.ts",
  "packages/storage/test/recorded.test.ts",
  "scripts/{released,typeErrors}.system.test.ts"
]

/**
 * Tests of the tier `system` that install nothing, and so need no network but the loopback. Where the system allows it, they run in a
 * network namespace beside the others. In one namespace, a test could take the port of another test's process while that restarts.
 */
const offline: ReadonlyArray<string> = [
  "apps/{playground,scheduler,store}/test/**",
  "{bench,chaos}/test/**",
  "packages/{archive,client,ctl,embedded,engine-sqlite,process,server}/test/**",
  "packages/reefkv/test/{kubernetes,life}/**",
  "packages/reefkv/test/{appNode,nodeStart,releases/cluster,releases/nodes,scaleDown,sharedNode}.system.test.ts",
  "packages/reefkv/test/backup/{handover,holder,keysAndKeep,tikv,writers}.system.test.ts"
]

const patterns: Readonly<Record<Exclude<Tier, "quick">, ReadonlyArray<string>>> = {
  system: [
    ...patient,
    "**/*.system.test.ts",
    "apps/{dashboard,tab}/test/page.test.ts",
    "apps/playground/test/{gone,growth,kill,playground,restart,stops,transfers,upgrade}.test.ts",
    "apps/{scheduler,store}/test/*.test.ts",
    "chaos/test/*.test.ts",
    "examples/test/*.test.ts",
    "packages/client/test/realCluster.test.ts",
    "packages/ctl/test/{backup,consistencyCheck,ctl,prompt,removeStore,shell,status,unsafe}.test.ts",
    "packages/process/test/{frozen,fullDisk,lostScheduler,monitoring,rights,strangers,tls,tracing,upgrade}.test.ts",
    "packages/reefkv/test/{executable,guides,package,readme,secureGuide,start}.test.ts"
  ],
  hunt: [
    "bench/test/{tiny.system,ycsb}.test.ts",
    "chaos/test/moreFailedStops.test.ts",
    "packages/client/test/tikv/variants.test.ts",
    "packages/process/test/board.test.ts",
    "packages/reefkv/test/backup/{durableDeploys,guideCluster,outages,secured,twentyDeploys}.test.ts",
    "packages/reefkv/test/betterAuth/suites.system.test.ts",
    "packages/reefkv/test/frameworks/{builds,deploy,recipes}.test.ts",
    "packages/reefkv/test/{interrupted,judge,kubernetes,tikv}/long.test.ts",
    "packages/reefkv/test/kubernetes/{apiServer,deployment.system}.test.ts",
    "packages/reefkv/test/mistakes/allForms.test.ts",
    "packages/reefkv/test/platforms/platforms.test.ts",
    "packages/reefkv/test/releases/toGroup.test.ts",
    "packages/sim/test/{determinism,generic,random}.test.ts"
  ]
}

export const root = join(import.meta.dir, "..")

const isIn = (some: ReadonlyArray<string>, file: string): boolean =>
  some.some((pattern) => new Bun.Glob(pattern).match(file))

export const isWaiting = (file: string): boolean => isIn(waiting, file)

export const isPatient = (file: string): boolean => isIn(patient, file)

export const isOffline = (file: string): boolean => isIn(offline, file) && !isPatient(file)

export const tierOf = (file: string): Tier =>
  isIn(patterns.hunt, file) ? "hunt" : isIn(patterns.system, file) ? "system" : "quick"

/** Paths from the root, with `/` between their parts, sorted. */
export const testFiles = (): ReadonlyArray<string> =>
  ["packages/*/test/**", "apps/*/test/**", "{bench,chaos,examples}/test/**", "{conformance,scripts}"]
    .flatMap((folder) => [...new Bun.Glob(`${folder}/*.test.{ts,tsx}`).scanSync(root)])
    .map((file) => file.replaceAll("\\", "/"))
    .sort()

export const filesOf = (tier: Tier): ReadonlyArray<string> => testFiles().filter((file) => tierOf(file) === tier)
