/** A worker thread that owns a directory until it receives a message, so that the test's `open` is a guest. */
import { once } from "node:events"
import { parentPort, workerData } from "node:worker_threads"
import { open } from "@reefkv/embedded"

const kv = await open(workerData)
parentPort!.postMessage("open")
await once(parentPort!, "message")
await kv.close()
parentPort!.postMessage("closed")
