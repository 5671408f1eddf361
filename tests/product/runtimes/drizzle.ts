/** Checked by the compiler, and run, with the installed package and drizzle-orm. */
import { relations } from "drizzle-orm"
import { collection, open, unchecked } from "reefkv"
import { drizzleOf, tablesOf } from "reefkv/drizzle"
import { openSql } from "reefkv/sql"

const files = collection("files", { key: [Uint8Array], value: unchecked<{ size: bigint; at: Date }>() })
const table = { collection: files, columns: { size: "bigint", at: "date" } } as const
export const t = tablesOf({ files: table })
const links = relations(t.files, ({ one }) => ({
  same: one(t.files, { fields: [t.files._key], references: [t.files._key] })
}))

const db = await open()
await db.in(files).put([Uint8Array.of(0, 255)], { size: 2n ** 53n + 1n, at: new Date(5) })
export const reader = drizzleOf(openSql(db, [table]), { schema: { ...t, links } })
for (const { same } of await reader.query.files.findMany({ with: { same: true } })) {
  // @ts-expect-error: it is a bigint
  same.size satisfies number
  console.log(`${same.size} ${same._key.join()} ${same.at.getTime()}`)
}
await db.close()
