/** Opens a new database in the way of this process. */
import { mkdtempSync } from "node:fs"
import { join } from "node:path"
import { timeoutMs, way } from "./way.ts"

/** Its stdout is that of this process, so it is checked too. */
const startOwner = async (directory: string, stack: AsyncDisposableStack): Promise<void> => {
  const opened = Promise.withResolvers<void>()
  const command = [process.execPath, join(import.meta.dir, "owner.ts"), process.argv[2], directory]
  const owner = Bun.spawn(command, { stdout: "inherit", stderr: "inherit", ipc: () => opened.resolve() })
  void owner.exited.then((code) => opened.reject(new Error(`the owner has ended with ${code}`)))
  stack.defer(async () => {
    owner.disconnect()
    // A guest would have taken over from an owner that has crashed.
    if ((await owner.exited) !== 0) throw new Error("the owner has failed")
  })
  await opened.promise
}

/** `stack` gets what must end after the database. */
export const openInWay = async (reefkv, given: object, stack: AsyncDisposableStack) => {
  if (way === undefined) return reefkv.open(given)
  const options = { ...given, timeoutMs }
  if (way === "memory") return reefkv.open(options)
  const directory = mkdtempSync(join(process.env["PROGRAM_FOLDER"], "data-"))
  if (way === "guest") {
    await startOwner(directory, stack)
    return reefkv.open(directory, options)
  }
  const { freeAddresses, steadyLeaderFlags } = await import("@reefkv/node/testing")
  const peers = freeAddresses(1)
  const cluster = { host: peers[0], peers, settings: steadyLeaderFlags, startTimeoutMs: timeoutMs }
  return reefkv.open(directory, { ...options, cluster })
}
