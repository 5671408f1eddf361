/** `bun findPlanted.ts NAME` prints how the search finds a planted bug. A bug needs a process of its own. */
import { plant } from "../../../../../tests/sim/src/mutants/plant.ts"
import { plantedBugs } from "./plantedBugs.ts"

const bug = plantedBugs.find(({ name }) => name === process.argv[2])
if (bug === undefined) throw new Error(`no planted bug is named ${process.argv[2]}`)
plant(bug)
const { smallBounds } = await import("./bounds.ts")
const { search } = await import("./search.ts")
const { failure, groupStates } = search(smallBounds[bug.foundBy])
console.log(`${failure ?? "no rule is broken"}\n${groupStates} states of the group`)
