/** Salvages the states of other scenarios, also with each file damaged, and compares the verdict with the acknowledgements. */
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { KvError } from "@reefkv/client"
import { Rng } from "@reefkv/sim"
import { messageOf } from "@reefkv/wire"
import { Effect } from "effect"
import { salvageToStage } from "../../../../../packages/embedded/src/tools.ts"
import { cluster } from "./cluster.ts"
import { embedded, holds, shrinking } from "./embedded.ts"
import type { Check, Scenario, Scenarios } from "./Scenario.ts"

/** Trials run side by side, because the open of a copy mostly waits. */
const trialsAtOnce = 8

const damages = {
  missing: (path: string) => rmSync(path),
  empty: (path: string) => writeFileSync(path, ""),
  changed: (path: string, rng: Rng) => {
    const bytes = readFileSync(path)
    // Journals end with zeros that nothing reads.
    const used = bytes.findLastIndex((byte) => byte !== 0) + 1
    bytes[rng.below(Math.max(1, used))]! ^= 0x10
    writeFileSync(path, bytes)
  }
}

interface Trial {
  readonly file: string
  readonly damage: keyof typeof damages
}

/** A salvage reads neither RocksDB's text logs nor SQLite's shared memory. */
const isRead = (file: string): boolean => !/\/LOG[^/]*$|-shm$/.test(file)

const trialsOf = (directory: string): ReadonlyArray<Trial> =>
  readdirSync(directory, { recursive: true, encoding: "utf8" })
    .filter(
      (file) => isRead(file) && statSync(join(directory, file)).isFile() && statSync(join(directory, file)).size > 0
    )
    .sort()
    .flatMap((file) => (["missing", "empty", "changed"] as const).map((damage) => ({ file, damage })))

const salvage = (source: string, target: string): Promise<"complete" | "reported" | "refused"> =>
  salvageToStage(source, target).pipe(
    Effect.tap(({ stage }) => stage.publish),
    Effect.map(({ losses, unverified, unverifiedRecords }) =>
      losses.length + unverified.length === 0 && unverifiedRecords === undefined ? "complete" : "reported"
    ),
    Effect.catchIf(
      (error) => error instanceof KvError && error.reason === "refused",
      () => Effect.succeed("refused" as const)
    ),
    Effect.scoped,
    Effect.runPromise
  )

interface Subject {
  /** The directory to salvage, within the state. */
  readonly folder: string
  /** Checks the copy, which is an embedded database in `db`. */
  readonly check: Check
  /** False if other nodes have acknowledged writes that this directory may lack. */
  readonly hasAllWrites: boolean
  /** Limits the damages of each state. */
  readonly trialsMax?: number
}

const salvages =
  ({ check, folder, hasAllWrites, trialsMax }: Subject): Check =>
  async (sandbox, acked) => {
    const original = join(sandbox.root, folder)
    if (!existsSync(original)) return
    const rng = new Rng(`${sandbox.seed} ${acked("time")}`)
    const problems: Array<string> = []
    const run = async (trial: Trial | undefined, number: number): Promise<void> => {
      const root = `${sandbox.root}-salvage-${number}`
      const source = join(root, "source")
      cpSync(original, source, { recursive: true })
      if (trial !== undefined) damages[trial.damage](join(source, trial.file), rng)
      try {
        const verdict = await salvage(source, join(root, "db"))
        const mustHold = trial === undefined && hasAllWrites && acked("time") > 0
        if (mustHold && verdict === "refused") throw new Error("the salvage is refused")
        if (mustHold || verdict === "complete") await check({ ...sandbox, root }, acked)
      } catch (error) {
        problems.push(`${trial === undefined ? "no damage" : `${trial.file} ${trial.damage}`}: ${messageOf(error)}`)
      }
      rmSync(root, { recursive: true })
    }
    const trials = [undefined, ...rng.shuffle(trialsOf(original)).slice(0, trialsMax)].entries()
    const work = async (): Promise<void> => {
      for (const [number, trial] of trials) await run(trial, number)
    }
    await Promise.all(Array.from({ length: trialsAtOnce }, work))
    if (problems.length > 0) throw new Error(problems.join("; "))
  }

/** One state takes dozens of salvages, so there are fewer states. */
const withSalvages = (scenario: Scenario, subject: Subject): Scenario => ({
  ...scenario,
  check: salvages(subject),
  isSerial: true,
  share: 0.1
})

/** A copy always has the engine SQLite, so it gets the check of that engine's scenario. */
const ofEmbedded = (prefix: string, scenarios: Scenarios, onSqlite: Scenarios) =>
  Object.entries(scenarios).map(([name, scenario]) => [
    `${prefix}-${name}`,
    withSalvages(scenario, { folder: "db", check: onSqlite[name]!.check, hasAllWrites: true })
  ])

const ofNodes = (engine: string) =>
  Object.entries(cluster(engine)).map(([name, scenario]) => [
    `${engine}-${name}`,
    withSalvages(scenario, { folder: "node0", check: holds({ rowBytes: 2_000 }), hasAllWrites: name === "splits" })
  ])

const { killed } = embedded("sqlite")

export const salvaged: Scenarios = {
  sample: withSalvages(killed!, { folder: "db", check: killed!.check, hasAllWrites: true, trialsMax: 6 }),
  ...Object.fromEntries([
    ...["sqlite", "rocksdb"].flatMap((kind) => [
      ...ofEmbedded(kind, embedded(kind), embedded("sqlite")),
      ...ofNodes(kind)
    ]),
    ...ofEmbedded("shrink", shrinking, shrinking)
  ])
}
