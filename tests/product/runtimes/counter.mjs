/** An application for bundlers and hot reload: it counts its starts in a directory, and does not close it. */
import { open } from "reefkv"

export const started = open("counter.db").then(async (db) => console.log(`start ${await db.add(["starts"], 1n)}`))
