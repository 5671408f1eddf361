import { parentPort, workerData } from "node:worker_threads"
import { answer, type Request, SqlFile } from "./SqlFile.ts"

const file = new SqlFile(workerData)
parentPort?.on("message", (request: Request) => {
  parentPort?.postMessage(answer(file, request))
  // This ends only the thread. Deno has no `parentPort.close`.
  if (request[0] === "close") process.exit()
})
