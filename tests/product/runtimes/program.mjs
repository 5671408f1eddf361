/**
 * A program of a user: `package.system.test.ts` runs it with the installed package, several times on one directory.
 *
 *    create    writes, and closes the database
 *    write     writes, and runs until it is killed
 *    read      prints the data
 *    cluster   writes and prints; the second argument is the address of a scheduler
 *
 * The last two end without closing the database.
 */
import { collection, connect, open, unchecked } from "reefkv"

const [mode, where] = process.argv.slice(2)
const accounts = collection("accounts", { key: [String], value: unchecked(), index: ["owner"] })
const db = mode === "cluster" ? await connect(where, { apiVersion: "V2" }) : await open(where)

const fill = (name) =>
  db.transaction(async (tx) => {
    for (let i = 0; i < 100; i++) await tx.in(accounts).put([`${name}/${i}`], { owner: name, cents: BigInt(i) })
    await tx.add(["transactions"], 1n)
  })
const print = async () => {
  const ofSecond = await db.in(accounts).by("owner", "second").toArray()
  console.log(ofSecond.length, ofSecond.at(-1)?.[1], await db.total(["transactions"]), await db.raw.getString("bytes"))
}

if (mode === "write") {
  await fill("second")
  await db.raw.put("bytes", "raw")
  console.log("written")
  setInterval(() => {}, 60_000)
} else if (mode === "create") {
  await fill("first")
  console.log("created")
  await db.close()
} else if (mode === "cluster") {
  await fill("second")
  await db.raw.put("bytes", "raw")
  await print()
} else await print()
