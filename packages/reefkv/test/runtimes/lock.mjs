/**
 * A program that copies the directory of its open store, and prints who can open it then. `package.test.ts` runs it.
 *
 *    lock.mjs DIRECTORY COMMAND...   the command starts this program on the same runtime
 *    lock.mjs DIRECTORY              tries to open the store, and does not close it
 */
import { spawnSync } from "node:child_process"
import { once } from "node:events"
import { cpSync } from "node:fs"
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads"
import { open } from "reefkv"

const attempt = (directory) =>
  open(directory).then(
    (db) => db.raw.getString("key"),
    (error) => (/has this directory open/.test(error.message) ? "refused" : error.message)
  )

const [directory, runtime, ...args] = process.argv.slice(2)
if (!isMainThread) {
  parentPort.postMessage(await attempt(workerData))
  setInterval(() => {}, 60_000)
} else if (runtime === undefined) console.log(await attempt(directory))
else {
  const inProcess = (path) => spawnSync(runtime, [...args, path], { encoding: "utf8" }).stdout.trim()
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
  console.log("thread", await inThread(directory))
  console.log("process", inProcess(directory))
  console.log("copy", await inThread(copy))
  console.log("copy after its thread", inProcess(copy))
  await db.close()
}
