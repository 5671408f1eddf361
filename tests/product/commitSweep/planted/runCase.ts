import { runBody } from "../../bodies/runBody.ts"
import { runPlan } from "../late/runPlan.ts"
import type { PlantedBug } from "./plantedBugs.ts"

/** Returns the rules that the case of a planted bug breaks. */
export const runCase = async ({ foundBy }: PlantedBug): Promise<ReadonlyArray<string>> =>
  (await (typeof foundBy === "number" ? runBody(foundBy) : runPlan(foundBy))).broken
