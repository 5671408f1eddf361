/** The disturbances that destroy nothing. Each begins, calls `hold` for as long as it is to last, and ends. */
import { dirname, join } from "node:path"
import type { Rng } from "@reefkv/sim"
import { type Cluster, elsewhere, within } from "../Cluster.ts"
import type { Member } from "../Member.ts"
import { FailingReads, type ReadFault } from "./FailingReads.ts"
import { fillVolume } from "./volumes.ts"

const hitTimeoutMs = 120_000
/** A start makes at least this many reads of the data and of the log, and so does one round of the scrub. */
const readsAtStart = 12
const readsOfScrub = 200
/** A page with all large rows would keep other large replies waiting for minutes. */
const slowClientBytesPerSecond = 20_000
/** More than a connection's handshake and a small reply. */
const largeReplyBytesMin = 50_000

export interface Scene {
  readonly cluster: Cluster
  readonly victims: ReadonlyArray<Member>
  readonly rng: Rng
  readonly hold: () => Promise<void>
  readonly count: (what: string, times: number) => void
  readonly onBroken: (what: string) => void
}

export interface Disturbance {
  /** The number of disturbed stores. */
  readonly victims: 0 | 1 | 2
  /** If true, a victim may exit, and is started again. */
  readonly mayExit?: boolean
  /** If true, a victim may report damage, have its replicas rebuilt, and need a restart. */
  readonly mayHalt?: boolean
  readonly run: (scene: Scene) => Promise<void>
}

/** A running store has its Raft log in memory, so a fault of the log begins with a start. */
const failingReads =
  ({ isOutage }: Pick<ReadFault, "isOutage">) =>
  async ({ cluster, count, hold, rng, victims }: Scene): Promise<void> => {
    const of = rng.pick(["data", "data", "log"] as const)
    const isAtStart = rng.chance(0.2) || of === "log"
    const begin = async (victim: Member, fault: ReadFault): Promise<FailingReads> => {
      if (isAtStart) await victim.kill()
      await victim.start()
      victim.pause()
      const reads = await FailingReads.begin(victim, cluster.storeDirectory(victim.name), fault)
      victim.resume()
      return reads
    }
    const draw = (): ReadFault => ({ of, isOutage, first: rng.between(1, isAtStart ? readsAtStart : readsOfScrub) })
    const all = await Promise.all(victims.map((victim) => begin(victim, draw())))
    try {
      await within(hitTimeoutMs, `a read of the ${of} fails`, () => all.every(({ failed }) => failed > 0))
      await hold()
    } finally {
      await Promise.all(all.map((reads) => reads.end()))
    }
    for (const { failed } of all) count(`failed reads of the ${of}`, failed)
  }

export const disturbances = {
  "read-errors": { victims: 1, mayExit: true, run: failingReads({ isOutage: false }) },
  "read-outages": { victims: 1, mayExit: true, mayHalt: true, run: failingReads({ isOutage: true }) },
  "full-disk": {
    victims: 1,
    mayExit: true,
    run: async ({ cluster, hold, victims: [victim] }) => {
      const empty = fillVolume(dirname(cluster.storeDirectory(victim!.name)))
      await hold().finally(empty)
    }
  },
  "slow-link": {
    victims: 1,
    run: async ({ cluster, hold, rng, victims: [victim] }) => {
      const fault = rng.pick([{ delayMs: 300 }, { delayMs: 1_500 }, { bytesPerSecond: 2_000 }])
      const links = cluster.stores
        .filter((store) => store !== victim)
        .flatMap(({ name }) => [cluster.link(name, victim!.name), cluster.link(victim!.name, name)])
      for (const link of links) Object.assign(link, fault)
      await hold()
      for (const link of links) link.heal()
    }
  },
  pauses: {
    victims: 1,
    run: async ({ hold, victims: [victim] }) => {
      victim!.pause()
      await hold()
      victim!.resume()
    }
  },
  restarts: {
    victims: 1,
    run: async ({ hold, onBroken, rng, victims: [victim] }) => {
      if (rng.chance(0.5)) await victim!.kill()
      else if (!(await victim!.stop())) onBroken(`${victim!.name} did not stop cleanly:\n${victim!.lastLines()}`)
      await victim!.start()
      await hold()
    }
  },
  "read-errors-on-two": { victims: 2, mayExit: true, run: failingReads({ isOutage: false }) },
  "read-outages-on-two": { victims: 2, mayExit: true, mayHalt: true, run: failingReads({ isOutage: true }) },
  "slow-client": {
    victims: 0,
    run: async ({ cluster, hold }) => {
      const links = cluster.stores.map(({ name }) => cluster.link(elsewhere, name))
      const bytes = (): number => links.reduce((sum, link) => sum + link.bytes, 0)
      const before = bytes()
      for (const link of links) link.bytesPerSecond = slowClientBytesPerSecond
      const client = Bun.spawn([process.execPath, join(import.meta.dir, "slowClient.ts"), ...cluster.endpoints])
      const kill = (): void => client.kill("SIGKILL")
      process.on("exit", kill)
      try {
        await within(hitTimeoutMs, "a large reply is on the slow link", () => bytes() - before >= largeReplyBytesMin)
        await hold()
      } finally {
        process.off("exit", kill)
        kill()
        for (const link of links) {
          link.reset()
          link.heal()
        }
      }
    }
  }
} satisfies Readonly<Record<string, Disturbance>>

export type DisturbanceName = keyof typeof disturbances
export const disturbanceNames = Object.keys(disturbances) as ReadonlyArray<DisturbanceName>
