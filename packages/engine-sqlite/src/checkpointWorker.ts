/**
 * The program of the worker threads, which write memtables to a file, checkpoint it and copy it. A thread has its own connection
 * to one file and handles one request at a time. Started by `FileWorker.ts` only.
 */
import { parentPort, workerData } from "node:worker_threads"
import { connect } from "./file/connection.ts"
import { FileServant, type WorkerFile, type WorkerRequest } from "./worker/workerProtocol.ts"

if (parentPort === null) throw new Error("checkpointWorker runs as a worker of a store only")
const port = parentPort
const { cacheBytes, path }: WorkerFile = workerData

const db = connect(path, { cacheBytes, readonly: false })
const servant = new FileServant(db, path)

/**
 * Runs a minor garbage collection after each request, because Bun would let tens of megabytes of garbage accumulate.
 * The collection is fast, because the thread retains nothing from a request.
 */
const collectGarbage =
  typeof Bun === "undefined" ? undefined : (process.getBuiltinModule("bun:jsc") as typeof import("bun:jsc")).edenGC

/** Deno's port has no `close`. On a worker thread `exit` ends only that thread. */
const endThread = (): void => (typeof port.close === "function" ? port.close() : process.exit())

port.on("message", (request: WorkerRequest) => {
  const answer = servant.answer(request)
  if (request.type === "close") db.close()
  port.postMessage(answer)
  if (request.type === "close") endThread()
  else collectGarbage?.()
})
