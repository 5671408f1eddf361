/** Refuses Node versions before 26 with a clear message, instead of failing on a function that they lack. */
import { errorIn } from "./errors.ts"

const nodeMajorMin = 26

/** Returns the error message for a Node version that is too old, or undefined if the runtime is new enough. */
export const whyNodeIsTooOld = ({ bun, deno, node }: Partial<NodeJS.ProcessVersions> = process.versions) =>
  bun === undefined && deno === undefined && Number.parseInt(node ?? "", 10) < nodeMajorMin
    ? `reefkv needs Node ${nodeMajorMin} or later, Bun or Deno; this is Node ${node}`
    : undefined

/** Throws a `KvError` if the Node version is too old. */
export const refuseOldNode = (where: string): void => {
  const problem = whyNodeIsTooOld()
  if (problem !== undefined) throw errorIn(where, problem)
}
