/** `writer.ts PLACE SEED` writes until it is killed, most likely in the middle of a commit. */
import { Rng } from "../../../packages/sim/src/world/Rng.ts"
import { writeSomething } from "./accounts.ts"
import { openPlace } from "./openPlace.ts"

const db = await openPlace(JSON.parse(process.argv[2]!))
const rng = new Rng(process.argv[3]!)
let writes = 0
const write = async () => {
  for (;;) {
    await writeSomething(db, rng)
    if (++writes === 20) console.log("writes")
  }
}
await Promise.all([write(), write(), write()])
