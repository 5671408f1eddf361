/** Whether this runtime can load the native libraries of the engines with files. */

/**
 * The Node-API version that better-sqlite3 is built for (source: its binding.gyp). With a lower version, Node crashes
 * with a segmentation fault.
 */
const nodeApiNeeded = 10

/** Before 1.4.1, Bun aborts with "NAPI FATAL ERROR" when better-sqlite3 opens a database. All engines lock with it. */
const oldBun = /^(0\.|1\.[0-3]\.|1\.4\.0\b)/

/** A sentence for the user; undefined if the libraries can be loaded. */
export const runtimeProblem = (versions: Readonly<Record<string, string | undefined>> = process.versions) => {
  const { bun, deno, napi, node } = versions
  if (oldBun.test(bun ?? "")) return `a store with a directory needs Bun 1.4.1 or later; this is Bun ${bun}`
  if (bun !== undefined || deno !== undefined || Number(napi) >= nodeApiNeeded) return undefined
  return `a store with a directory needs Node 22.14, 23.6 or later, or Bun; this is Node ${node}`
}
