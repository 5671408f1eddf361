/**
 * A program that copies the directory of its open store, and prints what others find in it then. It sees their
 * additions only if it still has its lock. `package.system.test.ts` runs it.
 *
 *    lock.mjs DIRECTORY COMMAND...   the command starts this program on the same runtime
 *    lock.mjs DIRECTORY              tries to open the store, and does not close it
 */
import { execFile } from "node:child_process"
import { once } from "node:events"
import { cpSync } from "node:fs"
import { promisify } from "node:util"
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads"
import { open } from "reefkv"

const attempt = (directory) =>
  open(directory).then(
    (db) => db.add(["users"], 1n).then(() => db.raw.getString("key")),
    (error) => error.message
  )

const [directory, runtime, ...args] = process.argv.slice(2)
if (!isMainThread) {
  parentPort.postMessage(await attempt(workerData))
  setInterval(() => {}, 60_000)
} else if (runtime === undefined) console.log(await attempt(directory))
else {
  const inProcess = async (path) => (await promisify(execFile)(runtime, [...args, path])).stdout.trim()
  const inThread = async (path) => {
    const worker = new Worker(new URL(import.meta.url), { workerData: path })
    const [answer] = await once(worker, "message")
    await worker.terminate()
    return answer
  }
  const db = await open(directory)
  await db.raw.put("key", "opened")
  const copy = `${directory}-copy`
  cpSync(directory, copy, { recursive: true })
  await db.raw.put("key", "shared")
  console.log("thread", await inThread(directory))
  console.log("process", await inProcess(directory))
  console.log("copy", await inThread(copy))
  console.log("copy after its thread", await inProcess(copy))
  console.log("users", await db.total(["users"]))
  await db.close()
}
