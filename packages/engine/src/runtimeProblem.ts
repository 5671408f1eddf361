/** Whether this runtime can load the native libraries of the engines with files. */

/**
 * The Node-API version that better-sqlite3 is built for (source: its binding.gyp). With a lower version, Node crashes
 * with a segmentation fault.
 */
const nodeApiNeeded = 10

/** A sentence for the user; undefined if the libraries can be loaded. */
export const runtimeProblem = (versions: Readonly<Record<string, string | undefined>> = process.versions) => {
  const { bun, deno, napi, node } = versions
  if (bun !== undefined || deno !== undefined || Number(napi) >= nodeApiNeeded) return undefined
  return `a store with a directory needs Node 22.14, 23.6 or later, or Bun; this is Node ${node}`
}
