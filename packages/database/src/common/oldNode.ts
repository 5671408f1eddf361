/** Before Node 22 only a database in memory works. Everything else must say so, and not fail on a function that Node lacks. */
import { errorIn } from "./errors.ts"

const nodeMajorMin = 22

/** A sentence for the user; undefined on a runtime that is new enough. */
export const whyNodeIsTooOld = ({ bun, deno, node }: Partial<NodeJS.ProcessVersions> = process.versions) =>
  bun === undefined && deno === undefined && Number.parseInt(node ?? "", 10) < nodeMajorMin
    ? `a store with a directory needs Node 22.14, 23.6 or later, or Bun, and so do clusters, simulations and the command line; this is Node ${node}`
    : undefined

/** Throws KvError. */
export const refuseOldNode = (where: string): void => {
  const problem = whyNodeIsTooOld()
  if (problem !== undefined) throw errorIn(where, problem)
}
