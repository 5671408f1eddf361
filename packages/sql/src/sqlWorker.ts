/** The program of the SQLite thread. It answers the requests of `SqlThread.ts`. */
import { rmSync } from "node:fs"
import { parentPort, workerData } from "node:worker_threads"
import { type Answer, type FileCalls, type FileOptions, filesOfKept, ofTheDisk, type Request } from "./protocol.ts"
import { openFile } from "./thread/openFile.ts"

if (parentPort === null) throw new Error("sqlWorker runs only as a thread of reefkv/sql")
const port = parentPort
const { keptPath, path } = workerData as FileOptions
let file: FileCalls | undefined

const answer = ([method, ...args]: Request): Answer => {
  try {
    file ??= openFile(workerData)
    return { value: Reflect.apply(file[method], file, args) }
  } catch (error) {
    const { code = "", message } = error as Error & { readonly code?: string }
    // Rethrow if the native library cannot be loaded, so that the caller sees a thread that has failed to start.
    if (file === undefined && !code.startsWith("SQLITE_") && path === undefined) throw error
    // The error ends this thread. Delete a kept file, which may be damaged or may have filled the disk, unless the
    // problem is that another program has it open.
    if (keptPath !== undefined && (method !== "select" || ofTheDisk.test(code)) && !code.startsWith("SQLITE_BUSY")) {
      file?.close()
      for (const one of filesOfKept(keptPath)) rmSync(one, { force: true })
    }
    return { code, message }
  }
}

port.on("message", (request: Request) => {
  if (request[0] !== "close") return port.postMessage(answer(request))
  file?.close()
  port.postMessage("closed")
  // Deno's port has no `close`. On a worker thread, `exit` ends only that thread.
  if (typeof port.close === "function") port.close()
  else process.exit()
})
