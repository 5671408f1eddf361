/**
 * One process of `bench owners`: `writer.ts DIRECTORY NAME`. Each transaction writes a row and adds to a counter that all processes
 * share. It prints the row's number and the time after each commit.
 */
import { writeSync } from "node:fs"
import { KvError, open } from "reefkv"
import { counter, rows } from "./rows.ts"

/** Leaves most of the machine to the process that takes over. */
const pauseMs = 10

const [directory = "", name = ""] = process.argv.slice(2)
const db = await open(directory)
for (let number = 1; ; number++) {
  try {
    await db.transaction(async (tx) => {
      await tx.add(counter, 1n)
      await tx.in(rows).put([name, number], number)
    })
    writeSync(1, `${number} ${Date.now()}\n`)
  } catch (error) {
    if (!(error instanceof KvError)) throw error
    writeSync(1, `failed ${error.reason}: ${error.message}\n`)
  }
  await Bun.sleep(pauseMs)
}
