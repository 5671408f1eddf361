/**
 * On Node versions before 22, only a database in memory works. Every other feature must fail with a clear message,
 * instead of failing on a function that Node lacks.
 */
import { errorIn } from "./errors.ts"

const nodeMajorMin = 22

/** Returns the error message for a Node version that is too old, or undefined if the runtime is new enough. */
export const whyNodeIsTooOld = ({ bun, deno, node }: Partial<NodeJS.ProcessVersions> = process.versions) =>
  bun === undefined && deno === undefined && Number.parseInt(node ?? "", 10) < nodeMajorMin
    ? `a store with a directory needs Node 22.14, 23.6 or later, or Bun, and so do clusters, simulations and the command line; this is Node ${node}`
    : undefined

/** Throws a `KvError` if the Node version is too old. */
export const refuseOldNode = (where: string): void => {
  const problem = whyNodeIsTooOld()
  if (problem !== undefined) throw errorIn(where, problem)
}
