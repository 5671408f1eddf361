/** Checks whether this runtime can load the native libraries that the durable engines need. */

/**
 * The Node-API version that better-sqlite3 is built for (source: its binding.gyp). With a lower version, Node crashes
 * with a segmentation fault.
 */
const nodeApiNeeded = 10

/**
 * Matches Bun versions before 1.4.1, which abort with "NAPI FATAL ERROR" when better-sqlite3 opens a database. This
 * affects every engine, because all of them use better-sqlite3 for the directory lock.
 */
const oldBun = /^(0\.|1\.[0-3]\.|1\.4\.0\b)/

/** Returns a message for the user if the libraries cannot be loaded, and otherwise undefined. */
export const runtimeProblem = (versions: Readonly<Record<string, string | undefined>> = process.versions) => {
  const { bun, deno, napi, node } = versions
  if (oldBun.test(bun ?? "")) return `a store with a directory needs Bun 1.4.1 or later; this is Bun ${bun}`
  if (bun !== undefined || deno !== undefined || Number(napi) >= nodeApiNeeded) return undefined
  return `a store with a directory needs Node 22.14, 23.6 or later, or Bun; this is Node ${node}`
}
