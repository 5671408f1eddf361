/** 0.6 ignores the digests, and later releases check and update them. The hunt has the releases in between. */
import { testDigests } from "./digestTurns.ts"

testDigests([
  ["0.6", "384ad4f6"],
  ["0.9", "7d13fa79"]
])
