/** The releases that digests.system.test.ts leaves out. */
import { testDigests } from "./digestTurns.ts"

testDigests([
  ["0.7", "ba76eb20"],
  ["0.8", "906a403c"]
])
