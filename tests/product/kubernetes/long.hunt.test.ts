/** The manifests, played with each step after each other kind of step, and with a DNS that is seconds behind. */
import { inPart } from "../../../scripts/hunt/part.ts"
import { type Step, testPlay } from "./played.ts"

const steps: ReadonlyArray<Step> = [
  "deploy",
  "replace volumes",
  "scale to 5",
  "deploy",
  "scale to 3",
  "deploy",
  "stop all and start",
  "scale to 5",
  "replace volumes",
  "scale to 3",
  "replace volumes"
]
/** Many regions stand for a large database. */
const env = {
  REEFKV_RAFTSTORE_REGION_MAX_SIZE: "300KiB",
  REEFKV_RAFTSTORE_REGION_SPLIT_SIZE: "200KiB",
  REEFKV_SCHEDULE_MAX_MERGE_REGION_SIZE: "0"
}

const plays = [
  { manifest: "nodes", steps, dnsLagMs: 5_000, namesEachPod: true, env },
  { manifest: "application", steps, dnsLagMs: 5_000 }
] as const

for (const play of inPart(plays)) testPlay(play)
