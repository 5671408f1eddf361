// The tests of a project, as `reefkv start` runs them.
import { connect } from "reefkv"

const db = await connect(process.env.REEFKV_PD)
console.log(await db.add(["runs"], 1n), JSON.stringify(process.argv.slice(2)))
await db.close()
process.exitCode = 7
