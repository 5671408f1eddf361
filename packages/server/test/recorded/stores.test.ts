import { expect, test } from "bun:test"
import { Effect } from "effect"
import { scaled } from "../../../node/src/testing/deadlines.ts"
import { run } from "../../../scheduler/test/support.ts"
import { type Cluster, startCluster } from "./cluster.ts"
import { differences } from "./differences.ts"
import { readRecording, type Sequence } from "./recordings.ts"
import { startSequence } from "./startSequence.ts"
import { countsOf, Tally } from "./Tally.ts"

const recordings = ["feed", "raw", "rawsplit", "split", "split-first", "txn", "txn-default-locks", "waits"]

test(
  "our store and scheduler reply as TiKV and PD did, except for exactly the listed differences",
  async () => {
    const tally = new Tally(differences)
    const steps = { equal: 0, different: 0, diverged: 0, skipped: 0 }

    const replay = Effect.fnUntraced(function* (cluster: Cluster, sequence: Sequence, index: number) {
      const execute = yield* startSequence(cluster, sequence, index)
      for (const [i, step] of sequence.steps.entries()) {
        const result = tally.add(`${sequence.id}:${i}`, step, yield* execute(step))
        steps[result]++
        if (result === "diverged") {
          steps.skipped += sequence.steps.length - i - 1
          return
        }
      }
    }, Effect.scoped)

    for (const name of recordings) {
      const sequences = readRecording<Sequence>(name)
      await run(
        Effect.flatMap(startCluster, (cluster) => Effect.forEach(sequences, (one, i) => replay(cluster, one, i)))
      )
    }
    expect(tally.unlisted).toEqual([])
    expect(tally.counts).toEqual(countsOf(differences))
    expect(steps).toEqual({ equal: 5006, different: 546, diverged: 36, skipped: 400 })
  },
  scaled(120_000)
)
