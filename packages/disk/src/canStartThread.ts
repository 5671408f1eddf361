import { closeSync, openSync } from "node:fs"
import { isShortage } from "./shortage.ts"

/** For the thread's event loop, its modules and its connection. */
const threadDescriptors = 8

/**
 * Bun ends the whole process if a new thread gets no file descriptor, and Node loses the thread. The descriptors
 * cannot be reserved, so this misses a shortage that begins during the thread's start.
 */
export const canStartThread = (): boolean => {
  // Deno could prompt for the permission to read its executable.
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
