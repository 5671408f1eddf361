import { readdirSync, readlinkSync } from "node:fs"
import { codeOf } from "@reefkv/base"

const descriptors = "/proc/self/fd"

/** The files below `directory` that any thread of this process has open. Only Linux tells; elsewhere the list is empty. */
export const openFilesIn = (directory: string): ReadonlyArray<string> =>
  (process.platform === "linux" ? readdirSync(descriptors) : []).flatMap((fd) => {
    try {
      const path = readlinkSync(`${descriptors}/${fd}`)
      return path.startsWith(directory) ? [path] : []
    } catch (cause) {
      // The descriptor was closed after the listing.
      if (codeOf(cause) === "ENOENT") return []
      throw cause
    }
  })
