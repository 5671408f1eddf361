/**
 * Compares SQL with `list` beside random writes and faults. Each round restores the backup of the
 * previous one into a new database whose SQL copy exists already, and then runs the steps. The seed chooses the writes,
 * the order of the steps and their targets, but not the timing of the processes. After each step, queries must succeed.
 */
import { expect } from "bun:test"
import { join } from "node:path"
import { packKey, rowsOf as prefixOf } from "@reefkv/database"
import { awaitCondition, fetchJson, makeWorkplace } from "@reefkv/node/testing"
import { jsonAt } from "../../../packages/ctl/test/support/runCtl.ts"
import { type Database, open } from "../../../packages/reefkv/src/index.ts"
import { Rng } from "../../../packages/sim/src/world/Rng.ts"
import { checking, keyCount, newSavings, rowsOf, savings, writeSomething } from "./accounts.ts"
import { openPlace } from "./openPlace.ts"
import { ownCheckout, Processes } from "./Processes.ts"
import { type Count, Reader } from "./Reader.ts"
import { repeatDuring } from "./repeatDuring.ts"

interface Round {
  readonly db: Database
  readonly reader: Reader
  readonly processes: Processes
  readonly rng: Rng
  readonly count: Count
}

const regionsOf = async (host: string) => (await fetchJson(host, "/pd/api/v1/regions")).regions

const steps = {
  "kill-server": ({ processes, reader, rng }) => {
    const chosen = [rng.pick(processes.servers)]
    return reader.compareDuring(
      processes.kill(chosen).then(() => processes.startServers(chosen)),
      ["unavailable"]
    )
  },
  "kill-writer": ({ processes, reader, rng }) =>
    reader.compareDuring(processes.startWriter(rng.u32()).then(() => processes.kill(["writer"]))),
  split: async ({ processes: { place }, reader, rng }) => {
    // With its second part, the key is not the start of a region yet.
    const keys = [checking, savings].map(({ name }) =>
      Buffer.concat([prefixOf(name), packKey([rng.below(keyCount), rng.u32()])])
    )
    const hex = keys.map((key) => `0x${key.toString("hex")}`)
    await reader.compareDuring(jsonAt(String(place), "split", "--txn", ...hex))
  },
  deploy: async ({ count, db, reader, rng }) => {
    await using newer = new Reader(db, newSavings, count)
    await newer.compare()
    await db.in(newSavings).put(keyCount + 10, { cents: 10 * rng.below(1_000), note: "new" })
    await Promise.all([newer.compare(), reader.compare()])
  },
  "upgrade-and-downgrade": async ({ count, db, reader, rng }) => {
    await using newer = new Reader(db, newSavings, count)
    const change = async () => {
      await db.upgrade(newSavings)
      await db.in(newSavings).put(rng.below(keyCount), { cents: 10 * rng.below(1_000), note: "new" })
      await newer.compare()
      expect(await reader.compare().catch((error) => error.reason)).toBe("other-shape")
      await db.downgrade(newSavings, { migrations: 0 })
    }
    const changed = change()
    await Promise.all([newer.compareDuring(changed), reader.compareDuring(changed, ["other-shape"])])
  },
  // The copy has seen commits that the nodes then forget. No call spans that, because `list` changes its answer.
  "older-directories": async ({ db, processes, reader, rng }) => {
    const putBack = await processes.copyDirectories()
    await reader.compare()
    await db.in(checking).putMany(rowsOf(rng, 2 * keyCount))
    await reader.compare()
    await putBack()
    await reader.compare()
  }
} satisfies Record<string, (round: Round) => Promise<void>>

export type Step = keyof typeof steps

export interface Plan {
  readonly seed: number
  /** None for a shared directory. */
  readonly nodes: number
  /** Of the servers. Default: this one. */
  readonly checkout?: string
  readonly rounds: number
  readonly steps: ReadonlyArray<Step>
}

const awaitReplicas = (hosts: ReadonlyArray<string>): Promise<unknown> => {
  const isWhole = ({ peers }) => peers.filter(({ role_name }) => role_name === "Voter").length === hosts.length
  return awaitCondition("all replicas", async () => (await regionsOf(hosts[0]!)).every(isWhole) || undefined, 120_000)
}

const comparisonsAfterStep = 5

/** Throws at the first difference. Prints the totals. */
export const compareUnderFaults = async (plan: Plan): Promise<void> => {
  const rng = new Rng(`sql ${plan.seed}`)
  const totals: Record<string, number> = {}
  const count: Count = (what, amount = 1) => {
    totals[what] = (totals[what] ?? 0) + amount
  }
  await using workplace = makeWorkplace()
  using _ = { [Symbol.dispose]: () => console.log(`SQL and list, seed ${plan.seed}: ${JSON.stringify(totals)}`) }
  const backupOf = (round: number): string => join(workplace.directory, `backup-${round}`)
  await using first = await open()
  for (const table of [checking, savings]) await first.in(table).putMany(rowsOf(rng, keyCount))
  await first.backup(backupOf(0))

  for (let round = 0; round < plan.rounds; round++) {
    await using processes = new Processes(
      join(workplace.directory, `${round}`),
      plan.nodes,
      plan.checkout ?? ownCheckout
    )
    await processes.startServers()
    await using db = await openPlace(processes.place, ({ type }) => type.startsWith("sql-") && count(type))
    // A later round finds the kept copy of another database.
    const kept = plan.nodes === 1 ? undefined : join(workplace.directory, "sql")
    await using reader = new Reader(db, savings, count, kept)
    await reader.compare()
    if (typeof processes.place !== "string") await awaitReplicas(processes.place)
    count("restore")
    // Calls are refused during the restore. After it, `list` refuses a timestamp from before its end.
    await reader.compareDuring(db.restore(backupOf(round)), ["half-restored", "too-old"])
    await reader.compare()
    for (const step of rng.shuffle(plan.steps)) {
      count(step)
      const writes = new Rng(`writes ${rng.u32()}`)
      const running = steps[step]({ db, reader, processes, rng, count })
      await (step === "older-directories" ? running : repeatDuring(running, 5, () => writeSomething(db, writes)))
      for (let i = 0; i < comparisonsAfterStep; i++) {
        await db.in(checking).put(-1, { cents: rng.u32(), note: step })
        await reader.compare()
      }
    }
    if (round + 1 < plan.rounds) await reader.compareDuring(db.backup(backupOf(round + 1)))
  }
  expect(totals["states"]).toBeGreaterThan(plan.rounds * plan.steps.length * comparisonsAfterStep)
}
