/** The program of the SQLite thread. It answers the requests of `SqlThread.ts`. */
import { parentPort, workerData } from "node:worker_threads"
import type { Answer, FileCalls, Request } from "./protocol.ts"
import { openFile } from "./thread/openFile.ts"

if (parentPort === null) throw new Error("sqlWorker runs only as a thread of reefkv/sql")
const port = parentPort
let file: FileCalls | undefined

const answer = ([method, ...args]: Request): Answer => {
  try {
    file ??= openFile(workerData)
    return { value: Reflect.apply(file[method], file, args) }
  } catch (error) {
    const { code = "", message } = error as Error & { readonly code?: string }
    // Rethrow if the native library cannot be loaded, so that the caller sees a thread that has failed to start.
    if (file === undefined && !code.startsWith("SQLITE_") && workerData.path === undefined) throw error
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
