/**
 * Throws if the collection is a queue. A queue cannot be exported or imported, because its rows refer to each other and
 * to running consumers.
 */
import type { KvSnapshot } from "@reefkv/client"
import type { StoredShape } from "@reefkv/database"
import { isQueueKey, isQueueShape, rowsOf, shown, tuplesWith, unpackKey } from "@reefkv/database"
import { BadInput } from "./FileRow.ts"

export const refuseQueue = async (reader: KvSnapshot, name: string, shape: StoredShape): Promise<void> => {
  if (!isQueueShape(shape)) return
  const prefix = rowsOf(name)
  const [first] = await reader.scan({ ...tuplesWith(prefix), limit: 1 }).toArray()
  if (first === undefined || !isQueueKey(unpackKey(first[0], shape.key, prefix.length))) return
  throw new BadInput(`${shown(name)} is a queue. \`ctl backup\` and \`ctl restore\` copy queues`)
}
