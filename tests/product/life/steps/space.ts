/** Large writes and deletes, and what follows by itself: splits, garbage collection, merges, and a file that shrinks. */
import { existsSync, statSync } from "node:fs"
import { join } from "node:path"
import { collectedAt, show } from "../ApplicationProcess.ts"
import { fileBytes, filesPerBatch } from "../app/writeCalls.ts"
import { letTimePass, perform, until } from "../checks.ts"
import type { Life } from "../live.ts"

const batchBytes = fileBytes * filesPerBatch
/** Most of the batch is gone from such a file. It has the other data, and up to a megabyte of free pages. */
const smallBytes = batchBytes * 0.6
/** The store looks once a second whether it still has its file. */
const fileCheckMs = 1_200

/** A directory of the first release has a second store for the collections. */
const dataFile = ({ fleet: { directory } }: Life, isRaw: boolean) => {
  const second = join(directory, "transactions")
  return statSync(join(!isRaw && existsSync(second) ? second : directory, "store/data.db"))
}
const regionIds = ({ fleet }: Life, isRaw: boolean) => fleet.servers[0].ask("regionIds", { isRaw })

export const fill = async (life: Life, { batch, isRaw, slot }) => {
  const before = await regionIds(life, isRaw)
  await perform(life, life.fleet.servers[slot], { type: "fill", batch, isRaw })
  await until("a region splits", async () => !(await regionIds(life, isRaw)).isSubsetOf(before))
  life.count("split")
}

export const purge = async (life: Life, { batch, isRaw, slot, way }) => {
  await life.fleet.shrinkBy(way)
  // Writes reach the file at a checkpoint of its log, and a close makes one.
  if (dataFile(life, isRaw).size < batchBytes) await life.fleet.disturb({ how: "close", who: "owner" })
  life.beforePurge = {
    isRaw,
    file: dataFile(life, isRaw),
    regions: await regionIds(life, isRaw),
    timestamp: await life.fleet.servers[0].ask("timestamp")
  }
  await perform(life, life.fleet.servers[slot], { type: "purge", batch, isRaw })
}

export const awaitSpace = async (life: Life) => {
  const { beforePurge, count, fleet } = life
  const { file, isRaw, regions, timestamp } = beforePurge
  const [server] = fleet.servers
  await until(`data.db shrinks from ${file.size} bytes`, () => dataFile(life, isRaw).size < smallBytes)
  const { birthtimeMs, ino } = dataFile(life, isRaw)
  count("file shrinks")
  if (ino !== file.ino || birthtimeMs !== file.birthtimeMs) count("file is replaced")
  await until("regions merge", async () => !regions.isSubsetOf(await regionIds(life, isRaw)))
  count("merge")
  await letTimePass(server, fileCheckMs)
  if (isRaw) return
  const answer = await server.process.attempt({ type: "readAll", timestamp })
  if (collectedAt(answer.error) === undefined)
    throw new Error(`a read of collected versions is not refused: ${show(answer)}`)
  count("garbage collection")
}
