/** `bun findPlanted.ts NAME` prints the first difference that a planted bug causes. A bug needs a process of its own. */
import { plant } from "../../sim/src/mutants/plant.ts"
import { plantedBugs, plantedSeedsMax } from "./plantedBugs.ts"

const bug = plantedBugs.find(({ name }) => name === process.argv[2])
if (bug === undefined) throw new Error(`no planted bug is named ${process.argv[2]}`)
plant(bug)
const { judge } = await import("./judge.ts")
let difference: string | undefined
for (let seed = 1; seed <= plantedSeedsMax && difference === undefined; seed++) difference = await judge(seed, bug.rows)
console.log(difference ?? "not found")
