/**
 * Faults, drawn from the seed. One strand hits processes, another one hits links. Each runs one fault after another,
 * with a target, a duration and a pause. What is drawn does not depend on the cluster, so the same seed gives the same
 * faults. How they meet the cluster's timing differs from run to run.
 */
import type { Rng } from "@reefkv/sim"
import { type Cluster, clientsName, schedulerName } from "./Cluster.ts"
import type { Corruption, Direction, Link } from "./Link.ts"
import type { Member } from "./Member.ts"

/** The shortest and the longest fault; the longest exceeds an election. */
const shortMs = 200
const longMs = 5_000
/** The pause between two faults of a strand, in which the cluster can recover. */
const calmMinMs = 1_000
const calmMaxMs = 6_000

type ProcessFault =
  | "kill a store"
  | "pause a store"
  | "stop a store"
  | "kill two stores"
  | "kill all"
  | "kill the scheduler"
  | "pause the scheduler"
  | "stop the scheduler"

type LinkFault =
  | "isolate a store"
  | "hold a link"
  | "hold one way"
  | "slow links"
  | "narrow links"
  | "refuse connections"
  | "reset connections"
  | "cut off the scheduler"
  | "corrupt between stores"
  | "corrupt a frame"

const processFaults: ReadonlyArray<readonly [ProcessFault, number]> = [
  ["kill a store", 6],
  ["pause a store", 6],
  ["stop a store", 2],
  ["kill two stores", 1],
  ["kill all", 1],
  ["kill the scheduler", 2],
  ["pause the scheduler", 1],
  ["stop the scheduler", 1]
]
const linkFaults: ReadonlyArray<readonly [LinkFault, number]> = [
  ["isolate a store", 4],
  ["hold a link", 3],
  ["hold one way", 4],
  ["slow links", 3],
  ["narrow links", 2],
  ["refuse connections", 1],
  ["reset connections", 3],
  ["cut off the scheduler", 1],
  ["corrupt between stores", 6],
  ["corrupt a frame", 4]
]

export interface Strand {
  /** The name of the current fault, for the progress line; empty during a pause. */
  now(): string
  /** Starts no further fault, and resolves when the current one has ended. */
  stop(): Promise<void>
}

/** The number of faults so far, by name. */
export type FaultCounts = Map<string, number>

export const strand = (
  next: () => { readonly name: string; readonly calmMs: number; run(): Promise<void> },
  counts: FaultCounts
): Strand => {
  let stopping = false
  let wake = (): void => {}
  let current = ""
  const pause = async (ms: number): Promise<void> => {
    const { promise, resolve } = Promise.withResolvers<void>()
    wake = resolve
    const timer = setTimeout(resolve, ms)
    if (!stopping) await promise
    clearTimeout(timer)
  }
  const done = (async (): Promise<void> => {
    while (!stopping) {
      const fault = next()
      await pause(fault.calmMs)
      if (stopping) return
      current = fault.name
      counts.set(fault.name, (counts.get(fault.name) ?? 0) + 1)
      await fault.run()
      current = ""
    }
  })()
  return {
    now: () => current,
    stop: async () => {
      stopping = true
      wake()
      await done
    }
  }
}

export const drawTimes = (rng: Rng) => ({
  durationMs: rng.between(shortMs, longMs),
  calmMs: rng.between(calmMinMs, calmMaxMs)
})

/** Each ends when the process runs again. */
export const processFaultsOf = (durationMs: number, onUnclean: (what: string) => void) => {
  const away = async (members: ReadonlyArray<Member>): Promise<void> => {
    await Promise.all(members.map((member) => member.kill()))
    await Bun.sleep(durationMs)
    await Promise.all(members.map((member) => member.start()))
  }
  const frozen = async (member: Member): Promise<void> => {
    member.pause()
    await Bun.sleep(durationMs)
    member.resume()
  }
  const stopped = async (member: Member): Promise<void> => {
    if (!(await member.stop())) onUnclean(`${member.name} did not stop cleanly:\n${member.lastLines()}`)
    await Bun.sleep(durationMs)
    await member.start()
  }
  return { away, frozen, stopped }
}

export const processStrand = (
  cluster: Cluster,
  rng: Rng,
  counts: FaultCounts,
  onUnclean: (what: string) => void
): Strand =>
  strand(() => {
    const name = rng.weighted(processFaults)
    const [first, second] = rng.shuffle(cluster.stores)
    const { calmMs, durationMs } = drawTimes(rng)
    const { away, frozen, stopped } = processFaultsOf(durationMs, onUnclean)
    const scheduler = cluster.members.find((member) => member.name === schedulerName)!
    const run = (): Promise<void> => {
      switch (name) {
        case "kill a store":
          return away([first!])
        case "pause a store":
          return frozen(first!)
        case "stop a store":
          return stopped(first!)
        case "kill two stores":
          return away([first!, second!])
        case "kill all":
          return away(cluster.members)
        case "kill the scheduler":
          return away([scheduler])
        case "pause the scheduler":
          return frozen(scheduler)
        case "stop the scheduler":
          return stopped(scheduler)
      }
    }
    return { name, calmMs, run }
  }, counts)

export const linkStrand = (cluster: Cluster, rng: Rng, counts: FaultCounts): Strand => {
  const isStore = (name: string): boolean => cluster.stores.some((store) => store.name === name)
  return strand(() => {
    const name = rng.weighted(linkFaults)
    const [first, second] = rng.shuffle(cluster.stores).map((store) => store.name)
    const betweenStores = cluster.links.filter((link) => isStore(link.from) && isStore(link.to))
    const between = cluster.link(first!, second!)
    const { calmMs, durationMs } = drawTimes(rng)
    const delayMs = rng.between(5, 150)
    const jitterMs = rng.between(0, 100)
    const bytesPerSecond = rng.pick([20_000, 60_000, 300_000])
    const direction = rng.pick(["there", "back"] as const)
    const among = rng.pick([
      betweenStores,
      cluster.links.filter((link) => link.to === first),
      cluster.links.filter((link) => link.from === clientsName),
      cluster.links
    ])
    // Between stores any byte may be changed, since their messages have a checksum.
    const sealed = rng.pick([[between], betweenStores])
    const unsealed = rng.pick([
      cluster.links.filter((link) => link.to === schedulerName),
      cluster.links.filter((link) => link.from === clientsName && link.to !== schedulerName)
    ])
    const spoilt = Array.from({ length: rng.between(1, 5) }, (): Direction => (rng.chance(0.8) ? "there" : "back"))
    // If true, connections are reset at the end of the fault; otherwise data that was held back arrives late.
    const resets = rng.chance(0.5)

    const during = async (links: ReadonlyArray<Link>, begin: (link: Link) => void): Promise<void> => {
      for (const link of links) begin(link)
      await Bun.sleep(durationMs)
      for (const link of links) {
        if (resets) link.reset()
        link.heal()
      }
    }
    const hold = (link: Link): void => {
      link.hold("there")
      link.hold("back")
    }
    const corrupt = async (links: ReadonlyArray<Link>, kind: Corruption): Promise<void> => {
      for (const direction of spoilt) {
        for (const link of links) link.corruption = { kind, direction }
        await Bun.sleep(durationMs / 3)
      }
      for (const link of links) link.corruption = undefined
    }
    const run = async (): Promise<void> => {
      switch (name) {
        case "isolate a store":
          return during(
            cluster.links.filter(
              (link) => link.from === first || (link.to === first && (resets || link.from !== clientsName))
            ),
            hold
          )
        case "hold a link":
          return during([between], hold)
        case "hold one way":
          return during([between], (link) => link.hold(direction))
        case "slow links":
          return during(among, (link) => Object.assign(link, { delayMs, jitterMs }))
        case "narrow links":
          return during(among, (link) => Object.assign(link, { bytesPerSecond }))
        case "refuse connections":
          return during(among, (link) => {
            link.refused = true
            link.reset()
          })
        case "reset connections":
          for (const link of among) link.reset()
          return
        case "cut off the scheduler":
          return during(
            cluster.links.filter((link) => link.to === schedulerName),
            hold
          )
        case "corrupt between stores":
          return corrupt(sealed, "flip")
        case "corrupt a frame":
          return corrupt(unsealed, "frame")
      }
    }
    return { name, calmMs, run }
  }, counts)
}
