/** The messages of one pass are divided into few frames, in order; only a single large message may exceed the limit. */
import { describe, expect, test } from "bun:test"
import { decode, encode, eraftpb, raft_serverpb, tikvpb } from "@reefkv/wire"
import * as fc from "fast-check"
import { estimateBytes, framesOf } from "../../src/store/transport/raftFrames.ts"
import { message } from "./fixtures.ts"

describe("framesOf", () => {
  test("keeps all messages in order, fills frames, and exceeds the limit only with a single message", async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.nat({ max: 400 }), { maxLength: 60 }),
        fc.integer({ min: 1, max: 2_000 }),
        (sizes, bound) => {
          const messages = sizes.map((size, index) => message(index, size))
          const frames = framesOf(messages, bound)
          expect(frames.flatMap((frame) => frame.messages)).toEqual(messages)
          for (const [at, frame] of frames.entries()) {
            expect(frame.messages.length).toBeGreaterThan(0)
            expect(frame.bytes).toBe(frame.messages.reduce((sum, each) => sum + estimateBytes(each), 0))
            if (frame.messages.length > 1) expect(frame.bytes).toBeLessThanOrEqual(bound)
            const next = frames[at + 1]?.messages[0]
            // The first message of the next frame would not have fitted into this one.
            if (next !== undefined) expect(frame.bytes + estimateBytes(next)).toBeGreaterThan(bound)
          }
        }
      ),
      { numRuns: 300 }
    )
  })

  test("no messages make no frame; a small pass makes one frame", () => {
    expect(framesOf([])).toEqual([])
    expect(framesOf([message(1, 10), message(2, 10)])).toHaveLength(1)
  })

  test("the estimate of large messages is at most a tenth below their encoded size", () => {
    for (const bytes of [0, 100, 10_000, 1_000_000]) {
      const one = message(7, bytes)
      const encoded = encode(tikvpb.BatchRaftMessage, { msgs: [one], wideMsgs: [], lastObservedTime: 0n }).length
      expect(estimateBytes(one)).toBeGreaterThan(encoded * 0.9)
      expect(decode(raft_serverpb.RaftMessage, encode(raft_serverpb.RaftMessage, one))).toEqual(one)
    }
    const many = message(7, 0)
    const entries = Array.from({ length: 200 }, (_, i) =>
      eraftpb.Entry.create({ index: i + 1e6, term: 900, data: new Uint8Array(3) })
    )
    const full = { ...many, message: eraftpb.Message.create({ ...many.message, entries }) }
    expect(estimateBytes(full)).toBeGreaterThan(encode(raft_serverpb.RaftMessage, full).length * 0.9)
  })
})
