import { closeSync, openSync } from "node:fs"
import { isShortage } from "./shortage.ts"

/** The number of file descriptors to allow for a new thread's event loop, modules and connection. */
const threadDescriptors = 8

/**
 * Checks that enough file descriptors are free to start a worker thread. If a new thread cannot get a descriptor, Bun
 * terminates the whole process and Node loses the thread. The descriptors cannot be reserved, so the check misses a
 * shortage that begins while the thread is starting.
 */
export const canStartThread = (): boolean => {
  // The check is skipped on Deno, which could prompt for permission to read its own executable.
  if (process.versions["deno"] !== undefined) return true
  const opened: Array<number> = []
  try {
    while (opened.length < threadDescriptors) opened.push(openSync(process.execPath, "r"))
    return true
  } catch (cause) {
    return !isShortage(cause)
  } finally {
    for (const fd of opened) closeSync(fd)
  }
}
