/** The front replies as TiKV and PD 8.5.7 did in the random sequences, to the kinds of request that our client sends. */
import { expect, test } from "bun:test"
import { Effect } from "effect"
import { scaled } from "../../../node/src/testing/deadlines.ts"
import { run } from "../../../scheduler/test/support.ts"
import { type Cluster, startCluster } from "../../../server/test/recorded/cluster.ts"
import { compare } from "../../../server/test/recorded/compare.ts"
import { readRecording, type Sequence, type Step } from "../../../server/test/recorded/recordings.ts"
import { startSequence } from "../../../server/test/recorded/startSequence.ts"
import { frontPort } from "./frontPort.ts"

const known = [
  // TiKV sends the mark of a protected rollback as its value. The client reads no value of a rollback.
  "feed-11-8:28 FeedRead: -events.value",
  // These scans pass the region's end, and those of our client never do.
  "split-12-8:15 KvScan: abort => ok",
  "split-12-20:25 KvScan: abort => ok",
  // TiKV splits despite an outdated context. The front is stricter, and the client then retries.
  "split-12-8:21 SplitRegion: ok => store_not_match",
  "rawsplit-11-1:24 SplitRegion: ok => epoch_not_match",
  // TiKV lists other siblings. The client asks PD for a region that is not listed.
  ...[
    "split-12-10:21 SplitRegion",
    "split-12-12:11 KvResolveLock",
    "split-12-19:17 KvBatchGet",
    "rawsplit-11-3:19 SplitRegion"
  ].map((step) => `${step}: #region_error.epoch_not_match.current_regions`)
]

const otherCommands = /Flush|BufferBatchGet|Cleanup|Mvcc|RawBatchScan|BatchSplit/
const otherNotes = /key outside|no peer|no epoch|old term|inverted|empty/

/** Our client names each key once, keeps within the region's bounds, and sends no empty or inverted range. */
const isOfOurClient = ({ cmd, note = "", req }: Step): boolean => {
  if (otherCommands.test(cmd) || otherNotes.test(note) || req.context?.isolation_level === "RCCheckTS") return false
  if (cmd === "RawBatchPut") return "pairs" in req
  if (cmd.endsWith("Scan")) {
    const [low, high] = req.reverse ? [req.end_key, req.start_key] : [req.start_key, req.end_key]
    return low !== undefined && high !== undefined && low < high
  }
  return new Set(req.keys).size === (req.keys?.length ?? 0)
}

/** TiKV's feed sends a row without fields only now and then. The front sends one in every feed, so that each test meets it. */
const withoutEmptyRows = (reply: Step["resp"]): Step["resp"] =>
  "events" in reply
    ? { events: reply.events.filter(({ error, grpc_error, type }) => type ?? error ?? grpc_error) }
    : reply

const isRead = ({ cmd }: Step): boolean => /Get|Scan|Checksum|Feed|BatchSplit/.test(cmd)

/** Returns the differences, and the number of equal replies. */
const replay = Effect.fnUntraced(function* (cluster: Cluster, sequence: Sequence, index: number) {
  const execute = yield* startSequence(cluster, sequence, index)
  const found = { equal: 0, differences: [] as Array<string> }
  for (const [i, step] of sequence.steps.entries()) {
    // TiKV's Flush writes its other keys despite an error.
    if (step.cmd === "KvFlush" && "errors" in step.resp) break
    const changes = compare(withoutEmptyRows(step.resp), withoutEmptyRows(yield* execute(step)))
    if (isOfOurClient(step)) {
      if (changes.length === 0) found.equal++
      else found.differences.push(`${sequence.id}:${i} ${step.cmd}: ${changes}`)
    }
    // After a write that has succeeded on only one side, the data differs.
    if (!isRead(step) && changes.some((change) => /^ok =>|=> ok$/.test(change))) break
  }
  return found
}, Effect.scoped)

test.each([
  ["txn", 650],
  ["waits", 41],
  ["raw", 172],
  ["feed", 250],
  ["split", 445],
  ["rawsplit", 109]
])(
  "the recording %s has %i equal replies, and only the known differences",
  async (name, equal) => {
    const found = await run(
      Effect.gen(function* () {
        const cluster = yield* startCluster
        const port = yield* frontPort(cluster.port)
        return yield* Effect.forEach(readRecording<Sequence>(name), (one, i) => replay({ ...cluster, port }, one, i))
      })
    )
    expect(found.flatMap(({ differences }) => differences).sort()).toEqual(
      known.filter((one) => one.startsWith(`${name}-`)).sort()
    )
    expect(found.reduce((sum, one) => sum + one.equal, 0)).toBe(equal)
  },
  scaled(120_000)
)
