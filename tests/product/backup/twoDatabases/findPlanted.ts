/** `bun findPlanted.ts NAME` prints the rule that a planted bug breaks. A bug needs a process of its own. */
import { plant } from "../../../sim/src/mutants/plant.ts"
import { plantedBugs } from "./plantedBugs.ts"

const bug = plantedBugs.find(({ name }) => name === process.argv[2])
if (bug === undefined) throw new Error(`no planted bug is named ${process.argv[2]}`)
plant(bug)
const { canSeeThreads, startVirtualTime } = await import("../../virtualTime.ts")
const { runStory } = await import("./stories.ts")
const stop = canSeeThreads() ? startVirtualTime() : undefined
console.log(await runStory(bug.foundBy))
stop?.()
