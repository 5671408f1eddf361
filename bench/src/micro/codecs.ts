/** Benchmarks of encoding and decoding the messages of requests and of the store loop. */

import assert from "node:assert/strict"
import { WriteBatch } from "@reefkv/engine"
import {
  decode,
  decodeMemcomparable,
  encode,
  encodeMemcomparable,
  eraftpb,
  kvrpcpb,
  metapb,
  raft_serverpb,
  tikvpb
} from "@reefkv/wire"
import { decodeCommand, encodeWrite } from "../../../packages/core/src/raftstore/codec/commandCodec.ts"
import { putApplyState } from "../../../packages/core/src/raftstore/disk/records.ts"
import { keyOf, randomBytes, seedDefault, seededRandom } from "../process/seeded.ts"
import { keep, type Micro, type Suite } from "./Suite.ts"

const batch = 64
const valueBytes = 256

export const codecSuite = (): Suite => {
  const random = seededRandom(seedDefault)
  const value = randomBytes(random, valueBytes)
  const context = kvrpcpb.Context.create({
    regionId: 2,
    regionEpoch: metapb.RegionEpoch.create({ confVer: 5, version: 7 }),
    peer: metapb.Peer.create({ id: 3, storeId: 1 })
  })
  const indexes = Array.from({ length: batch }, (_, i) => i)
  const request = tikvpb.BatchCommandsRequest.create({
    requests: indexes.map((i) => ({
      cmd: { case: "rawPut", value: kvrpcpb.RawPutRequest.create({ context, key: keyOf(i), value }) }
    })),
    requestIds: indexes.map((i) => i + 1_000)
  })
  const response = tikvpb.BatchCommandsResponse.create({
    responses: indexes.map(() => ({ cmd: { case: "rawGet", value: kvrpcpb.RawGetResponse.create({ value }) } })),
    requestIds: indexes.map((i) => i + 1_000)
  })
  const raft: tikvpb.BatchRaftMessage = {
    msgs: indexes.map((i) =>
      raft_serverpb.RaftMessage.create({
        regionId: i + 1,
        fromPeer: metapb.Peer.create({ id: 1, storeId: 1 }),
        toPeer: metapb.Peer.create({ id: 2, storeId: 2 }),
        regionEpoch: metapb.RegionEpoch.create({ confVer: 3, version: 1 }),
        message: eraftpb.Message.create({
          msgType: eraftpb.MessageType.MsgAppend,
          to: 2,
          from: 1,
          term: 6,
          logTerm: 6,
          index: 1_000 + i,
          commit: 1_000,
          entries: [eraftpb.Entry.create({ term: 6, index: 1_001 + i, data: randomBytes(random, 300) })]
        })
      })
    ),
    wideMsgs: [],
    lastObservedTime: 0n
  }
  const header = {
    regionId: 2,
    peer: metapb.Peer.create({ id: 3, storeId: 1 }),
    epoch: { confVer: 5, version: 7 },
    term: 6
  }
  const commands = indexes.map((i) => ({ type: "put", cf: "default", key: keyOf(i), value }) as const)
  const entry = encodeWrite(header, commands)
  const keys = indexes.map((i) => keyOf(i))
  const both = <A, B>(
    name: string,
    unit: string,
    input: A,
    write: (input: A) => B,
    read: (encoded: B) => A
  ): ReadonlyArray<Micro> => {
    const encoded = write(input)
    const row = (step: string, call: () => unknown, expected: unknown): Micro => ({
      name: `codec: ${name}, ${step}`,
      items: batch,
      unit,
      run: () => keep(call()),
      check: (kept) => assert.ok(Bun.deepEquals(kept, expected))
    })
    return [row("encode", () => write(input), encoded), row("decode", () => read(encoded), input)]
  }
  return {
    benches: [
      ...both(
        "BatchCommands request of 64 puts",
        "command",
        request,
        (one) => encode(tikvpb.BatchCommandsRequest, one),
        (bytes) => decode(tikvpb.BatchCommandsRequest, bytes)
      ),
      ...both(
        "BatchCommands response of 64 gets",
        "command",
        response,
        (one) => encode(tikvpb.BatchCommandsResponse, one),
        (bytes) => decode(tikvpb.BatchCommandsResponse, bytes)
      ),
      ...both(
        "64 raft messages",
        "message",
        raft,
        (one) => encode(tikvpb.BatchRaftMessage, one),
        (bytes) => decode(tikvpb.BatchRaftMessage, bytes)
      ),
      ...both(
        "memcomparable keys of 16 bytes",
        "key",
        keys,
        (all) => all.map((key) => encodeMemcomparable(key)),
        (all) => all.map((key) => decodeMemcomparable(key))
      ),
      {
        name: "entry of 64 puts, encode",
        items: batch,
        unit: "put",
        run: () => keep(encodeWrite(header, commands)),
        check: (kept) => assert.deepEqual(kept, entry)
      },
      {
        name: "apply: entry of 64 puts into a batch",
        items: batch,
        unit: "put",
        run: () => {
          const command = decodeCommand(entry)
          if (command.type !== "write") throw new Error("not a write")
          const write = new WriteBatch()
          for (const one of command.commands) if (one.type === "put") write.put(one.cf, one.key, one.value)
          putApplyState(write, 2, { appliedIndex: 1_000, appliedTerm: 6, truncatedIndex: 5, truncatedTerm: 5 })
          keep(write.length)
        },
        check: (length) => assert.equal(length, batch + 1)
      }
    ],
    close: () => Promise.resolve()
  }
}
