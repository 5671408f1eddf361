/** `writer.ts PLACE SEED` writes until it is killed, most likely in the middle of a commit. */
import { Rng } from "../../../sim-world/src/world/Rng.ts"
import { writeSomething } from "./accounts.ts"
import { openPlace } from "./openPlace.ts"

const db = await openPlace(JSON.parse(process.argv[2]!))
const rng = new Rng(process.argv[3]!)
/** What a kill, a deploy or another writer can cause. */
const expected = ["unavailable", "undetermined", "deadline", "conflict", "other-shape"]
for (let writes = 0; ; await Bun.sleep(5)) {
  try {
    await writeSomething(db, rng)
    if (++writes === 1) console.log("writes")
  } catch (error) {
    if (!expected.includes(error.reason)) throw error
  }
}
