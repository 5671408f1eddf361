/**
 * Written stories. A drawn story needs seconds of CPU time for one pair of kinds, most of it for starts. So in
 * the story that CI runs, the archive passes through all kinds, and every pair of kinds meets. A story only lists
 * steps. The oracle decides what each must do.
 */
import type { Kind } from "./kinds.ts"
import { type Machine, World } from "./World.ts"

/** Starts a database of each kind on an empty disk beside the running writer, and returns the last machine. */
const meet = async (world: World, writer: Machine, kinds: ReadonlyArray<Kind>): Promise<Machine> => {
  const newcomers = kinds.map((kind) => world.add(kind))
  for (const newcomer of newcomers) {
    await world.start(newcomer, "empty")
    if (newcomer.running !== undefined) await world.stop(newcomer)
  }
  await world.write(writer)
  return newcomers.at(-1)
}

const startAgain = (world: World, machine: Machine) => world.start(machine, machine.disks.own ? "own" : "refused")

const all = {
  "all kinds": async (world: World) => {
    const plain = world.add("plain")
    await world.start(plain, "empty")
    await world.snapshot(plain)
    const container = await meet(world, plain, ["plain", "durable", "restoreIfEmpty"])
    await world.start(world.add("plain"), "seeded")
    await world.kill(plain)
    await world.start(plain, "old copy")
    // The first command is outdated by the later writes, and the third by the container's own.
    await world.declareDead(container)
    await startAgain(world, container)
    await world.declareDead(container)
    await startAgain(world, container)
    await world.declareDead(container)
    await world.start(plain, "own")
    await world.stop(plain)

    const durable = await meet(world, container, ["plain", "restoreIfEmpty", "durable"])
    await world.kill(container)
    await startAgain(world, durable)

    const cluster = await meet(world, durable, ["plain", "durable", "restoring cluster"])
    await world.stop(durable)
    await startAgain(world, cluster)

    const successor = await meet(world, cluster, ["plain", "restoring cluster", "durable", "restoreIfEmpty"])
    await world.stop(cluster)
    await startAgain(world, successor)
  },
  "an old copy in an outage": async (world: World) => {
    const [plain, container] = [world.add("plain"), world.add("restoreIfEmpty")]
    await world.start(plain, "empty")
    await world.snapshot(plain)
    await world.stop(plain)
    await world.setOutage(plain, "silent")
    await world.start(plain, "old copy")
    await world.setOutage(plain, undefined)
    await world.stop(plain)
    await world.start(plain, "own")
    await world.start(container, "empty")
  }
}

export type Story = keyof typeof all
export const stories = Object.keys(all) as Array<Story>

/** Returns the broken rule with the steps that led to it, or undefined. Call it on virtual time. */
export const runStory = (story: Story) => World.play(all[story])
