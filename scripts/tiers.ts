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

/**
 * Slow variants in files of the other tiers, each given by a part of its name. Only `hunt` runs them. The names are matched in all
 * files, so a part must not occur in another test's name.
 */
export const huntVariants: Readonly<Record<string, ReadonlyArray<string>>> = {
  "apps/playground/test/dataset.test.ts": ["the cities have the properties of the package's own list"],
  "apps/playground/test/growth.system.test.ts": ["the second store is killed as soon as"],
  "apps/playground/test/kill.system.test.ts": [
    "of a follower's store: no election follows",
    "of every process at once, on rocksdb",
    "stopped: it catches up by a snapshot and serves the writes it missed",
    "frozen: it catches up by a snapshot and serves the writes it missed"
  ],
  "apps/playground/test/playground.system.test.ts": [
    "memory: loads, splits, reads back",
    "sqlite: loads, splits, reads back",
    "memory --processes: loads, splits, reads back",
    "sqlite --processes: loads, splits, reads back",
    "--load none: starts and stops",
    "--processes: SIGTERM stops it, a second start finds the data",
    '"The cluster is up" with 2 stores',
    'a store whose engine fails shows its error, also with --quiet ["--processes"]'
  ],
  "apps/playground/test/restart.system.test.ts": [
    "the scheduler: stores and clients reconnect",
    "no write is acknowledged and no outdated value is returned; with one store restarted",
    "the store does not start, with an error text that says what to do",
    "the store rejects writes, serves reads, logs it, and accepts writes again"
  ],
  "apps/tab/test/lab.test.ts": ["does to the cluster (seed 2)", "does to the cluster (seed 3)"],
  "apps/tab/test/page.system.test.ts": ["a seed has the hash of the command line"],
  "chaos/test/power.system.test.ts": ["control/sqlite-off loses", "control/sqlite-full loses"],
  "packages/ctl/test/commands/removeStore.system.test.ts": [
    "a store that has lost its disk is replaced at the same address"
  ],
  "packages/database/test/collections/bulk/copyFrom.test.ts": ["refuses more rows than it can hold, and gets none"],
  "packages/format/test/foldCase.test.ts": ["Node gives the same bytes, also in a Turkish locale"],
  "packages/process/test/node/nodes.system.test.ts": ["nodes go on at new addresses and at each other's"],
  "packages/reefkv/test/backup/tikv.system.test.ts": ["a continuous backup of TiKV holds old versions"],
  "packages/reefkv/test/cli/nodeStart.system.test.ts": ["a node that restarts alone names the peers that it lacks"],
  "packages/reefkv/test/backup/writers.system.test.ts": [
    "a directory that founds a cluster continues its archive",
    "the next owner of a directory continues the backup, and one without"
  ],
  "packages/reefkv/test/convert/convert.system.test.ts": [
    "a node starts on the new engine with its ids",
    "after a failure at any step only one side opens",
    "a killed database of the first release keeps both of its stores"
  ],
  "packages/reefkv/test/judge/short.system.test.ts": [
    "seed 2 gets SQLite's answers with 12 rows",
    "seed 1 gets SQLite's answers with 140 rows"
  ],
  "packages/reefkv/test/life/life.system.test.ts": [1, 2, 3, 4, 5].map((seed) => `the life of seed ${seed} from`),
  "packages/reefkv/test/package/executable.system.test.ts": ["compose-separate.yaml describes a cluster that serves"],
  "packages/reefkv/test/package/fromGit.system.test.ts": [
    "Bun runs no script of a dependency, so the first import builds",
    "npm builds the package while it installs it"
  ],
  "packages/reefkv/test/package/package.system.test.ts": [
    // The test with vitest compares the same hashes on Node.
    "simulate has the hashes of Bun in node:test on",
    "the tests of schema libraries pass on the package",
    "jest: fake timers and jsdom",
    "with the permissions that the guide names, a store closes after large writes"
  ],
  // The same releases are opened after a kill, which also needs their journals.
  "packages/reefkv/test/releases/cluster.system.test.ts": [
    "/cluster-sqlite-stopped has all keys",
    "/cluster-rocksdb-stopped has all keys"
  ],
  "packages/reefkv/test/releases/nodes.system.test.ts": ["/nodes-stopped has all keys"],
  "packages/sim/test/disk/disk.system.test.ts": [
    "its replicas are replaced (seed 9)",
    "bytes that a run corrupts are corrupted in SQLite's files too"
  ],
  "packages/sim/test/mutants/mutants.system.test.ts": ["the search finds mutants and prints the failure"]
}

export const isHuntVariant = (file: string, name: string): boolean =>
  huntVariants[file]?.some((part) => name.includes(part)) === true

/** Matches the name of every test that is not in `huntVariants`. */
export const withoutHuntVariants = `^(?!.*(?:${Object.values(huntVariants)
  .flat()
  .map((part) => part.replace(/[$()*+.?[\\\]^{|}]/g, "\\$&"))
  .join("|")}))`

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
