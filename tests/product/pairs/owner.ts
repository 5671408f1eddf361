/** `owner.ts SITE` owns the directory that a guest shares, until the sweep kills it. */
import { failOnProblems, timeoutMs, ways } from "./ways.ts"

failOnProblems()
await ways.owner.open(JSON.parse(process.argv[2]!))
console.log("open")
await Bun.sleep(timeoutMs)
