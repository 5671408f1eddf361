/**
 * The search over two databases of any two kinds on one archive. A seed draws what their operator does: starts on empty
 * disks and old copies, stops, kills, outages, manual restores, and the command that declares a database dead.
 *
 * All of it is the code that users run, on real files and virtual time. Only the archive is a stand-in. A cluster has
 * one node. The ids of databases and the order of file operations are not drawn from the seed.
 *
 * The search varies whole steps. ../handoverSweep.ts varies single requests within a handover between containers.
 */
import { Rng } from "@reefkv/sim"
import { pause } from "../../virtualTime.ts"
import { isCluster, isContainer, type Kind, kinds } from "./kinds.ts"
import { isEmpty } from "./Oracle.ts"
import { type DiskChoice, type Machine, World } from "./World.ts"

const stepsPerStory = 12

/** A step and its weight. The weight of a step that is not possible is 0. */
type Choice = readonly [step: () => Promise<void>, weight: number]
const when = (isPossible: unknown, weight: number, step: () => Promise<void>): Choice => [step, isPossible ? weight : 0]

/** Starts two databases so that their requests to the archive interleave. */
const startBoth = async (world: World, rng: Rng, starts: ReadonlyArray<readonly [Machine, DiskChoice]>) => {
  world.story.push("the next two starts overlap")
  const slowStart = async ([machine, disk], afterMs: number) => {
    await pause(afterMs)
    await world.start(machine, disk, 40)
  }
  // A node asks the archive about 2 s after its start.
  const leadMs = ([{ kind }]) => (isCluster(kind) ? 0 : 2_000)
  const ends = await Promise.allSettled(starts.map((one) => slowStart(one, leadMs(one) + rng.double() * 400)))
  for (const end of ends) if (end.status === "rejected") throw end.reason
}

const choicesOf = (world: World, rng: Rng, machine: Machine, other: Machine): ReadonlyArray<Choice> => {
  const { oracle } = world
  const { advice, disks, kind, outage, running } = machine
  const isConnected = outage === undefined
  const toggleOutage = () => world.setOutage(machine, isConnected ? rng.pick(["failing", "silent"]) : undefined)
  const outages = when(true, isConnected ? 1 : 3, toggleOutage)
  if (running !== undefined) {
    const isWriter = isConnected && oracle.writer === running && oracle.isRightful(running)
    return [
      outages,
      when(isConnected || !isContainer(kind), 1, () => world.write(machine)),
      when(isWriter, disks["old copy"] ? 1 : 4, () => world.snapshot(machine)),
      when(true, 2, () => world.stop(machine)),
      when(true, 2, () => world.kill(machine))
    ]
  }
  const startOn = (disk: DiskChoice) => () => world.start(machine, disk)
  // Without its archive, only a plain database or a cluster with data has to start.
  const mayStart = (disk) => disk && (isConnected || !(isContainer(kind) || isEmpty(disk)))
  const grow = () => world.start(Object.assign(machine, { kind: "cluster" }), "own")
  const race = () =>
    startBoth(world, rng, [
      [machine, "own"],
      [other, "empty"]
    ])
  return [
    outages,
    when(mayStart(disks.own), 3, startOn("own")),
    when(mayStart(disks["old copy"]), 6, startOn("old copy")),
    when(mayStart(disks.refused), advice && oracle.isClosed ? 12 : 1, startOn("refused")),
    when(isConnected, disks.own || disks.refused ? 1 : 8, startOn("empty")),
    when(!isContainer(kind), 1, startOn("seeded")),
    when(!isContainer(kind) && isConnected && !oracle.isHeld, 2, startOn("restored by hand")),
    when(kind === "plain" && disks.own, 0.3, grow),
    when(disks.own && isConnected && !other.running && !other.outage, 2, race),
    when(advice && isConnected, oracle.isClosed ? 1 : 5, () => world.declareDead(machine))
  ]
}

/** Consecutive seeds go through all pairs of kinds. */
export const pairOf = (seed: number): readonly [Kind, Kind] => [
  kinds[Math.floor((seed - 1) / kinds.length) % kinds.length],
  kinds[(seed - 1) % kinds.length]
]

const playSeed = async (world: World, seed: number): Promise<void> => {
  const rng = new Rng(`two databases ${seed}`)
  const [a, b] = pairOf(seed).map((kind) => world.add(kind))
  if (rng.chance(0.15))
    await startBoth(world, rng, [
      [a, "empty"],
      [b, "empty"]
    ])
  else await world.start(a, "empty").then(() => world.snapshot(a))
  for (let step = 0; step < stepsPerStory; step++) {
    const choices = [...choicesOf(world, rng, a, b), ...choicesOf(world, rng, b, a)]
    await rng.weighted(choices)()
  }
}

/** Returns the broken rule with the steps that led to it, or undefined. Call it on virtual time. */
export const runSeed = (seed: number) => World.play((world) => playSeed(world, seed))
