/** The contexts of the requests in one frame are mostly equal: they are encoded and decoded once. */
import { expect, test } from "bun:test"
import { decode, encode } from "../../src/codec/Codec.ts"
import * as kvrpcpb from "../../src/generated/kvrpcpb.ts"
import * as tikvpb from "../../src/generated/tikvpb.ts"

const contextOf = (regionId: number, requestSource = "") =>
  kvrpcpb.Context.create({ regionId, requestSource, regionEpoch: { confVer: 1, version: regionId } })

const frameOf = (contexts: ReadonlyArray<kvrpcpb.Context | undefined>) =>
  tikvpb.BatchCommandsRequest.create({
    requests: contexts.map((context, i) => ({
      cmd: { case: "rawGet", value: kvrpcpb.RawGetRequest.create({ context, key: Uint8Array.of(i) }) }
    })),
    requestIds: contexts.map((_, i) => i)
  })

const contextsIn = ({ requests }: tikvpb.BatchCommandsRequest) =>
  requests.map(({ cmd }) => (cmd?.case === "rawGet" ? cmd.value.context : undefined))

test("equal contexts take the same bytes as copies of them, and become one object", () => {
  const [one, other, long] = [contextOf(1), contextOf(2), contextOf(2, "x".repeat(10_000))]
  const shared = [one, one, other, undefined, other, one, long, long]
  const copies = shared.map((context) => context && { ...context })
  const bytes = encode(tikvpb.BatchCommandsRequest, frameOf(shared))
  expect(bytes).toEqual(encode(tikvpb.BatchCommandsRequest, frameOf(copies)))
  const decoded = contextsIn(decode(tikvpb.BatchCommandsRequest, bytes))
  expect(decoded).toEqual(shared)
  expect(decoded[1]).toBe(decoded[0])
  expect(decoded[2]).not.toBe(decoded[1])
})
