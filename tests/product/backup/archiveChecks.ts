/** What the tests ask a backup. */
import { awaitCondition } from "@reefkv/node/testing"
import { open } from "../../../packages/reefkv/src/index.ts"
import { look } from "./shop.ts"

export const rowsIn = async (archive, options = {}) => {
  await using db = await open()
  await db.restore(archive, options)
  return (await look(db)).rows
}
export const statusWith = (db, what, isMeant) =>
  awaitCondition(
    what,
    async () => {
      const status = await db.backupStatus()
      if (status !== undefined && isMeant(status)) return status
      throw new Error(JSON.stringify(status))
    },
    60_000
  )
export const following = (db) => statusWith(db, "the backup follows", ({ state }) => state === "following")
