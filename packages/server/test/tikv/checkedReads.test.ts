/** The answer to a prewrite must not show whether keys have changed that its client may not read. */
import { expect, test } from "bun:test"
import { makeTokenKeys, readTokenKeys, signToken } from "@reefkv/grpc/tokens"
import { kvrpcpb, services } from "@reefkv/wire"
import { Effect } from "effect"
import { Clients } from "../../src/access/Clients.ts"
import { makeForwardTargets } from "../../src/store/tikv/index.ts"
import { bytes, makeStore, run } from "../support/store.ts"

const { privateKey, publicKey } = makeTokenKeys()
const rules = { allowedNames: undefined, certificates: undefined, tokenKeys: readTokenKeys(publicKey) }
const token = signToken(privateKey, { sub: "shop", exp: 1_000, rights: { write: ["shop/"], read: ["prices/"] } })

const cases = [
  ["a readable key", { keys: [bytes("prices/a")] }, 9n],
  ["a readable range", { ranges: [{ startKey: bytes("prices/a"), endKey: bytes("prices/z") }] }, 9n],
  ["another key", { keys: [bytes("prices/a"), bytes("bill/a")] }, 0n],
  ["a wider range", { ranges: [{ startKey: bytes("prices/a"), endKey: bytes("z") }] }, 0n],
  ["a readable empty range", { emptyRanges: [{ startKey: bytes("prices/a"), endKey: bytes("prices/z") }] }, 9n],
  ["another empty range", { emptyRanges: [{ startKey: bytes("bill/a"), endKey: bytes("bill/z") }] }, 0n]
]

test.each(["direct", "forwarded"].flatMap((way) => cases.map((one) => [way, ...one])))(
  "a %s prewrite checks only what the client may read: %s",
  (way, _, read, commitTs) =>
    run(
      Effect.gen(function* () {
        const other = yield* makeStore({ raw: { apiVersion: "V1" } })
        const { channel, context } = yield* makeStore({
          raw: { apiVersion: "V1" },
          forwardTargets: yield* makeForwardTargets(() => [other.channel.address]),
          clients: new Clients(
            () => rules,
            () => 0
          )
        })
        const key = bytes("shop/a")
        const request = kvrpcpb.PrewriteRequest.create({
          context: context(),
          mutations: [kvrpcpb.Mutation.create({ key, value: key })],
          primaryLock: key,
          tryOnePc: true,
          startVersion: 7n,
          reads: kvrpcpb.CheckedReads.create({ ...read, readTs: 7n, checkTs: 8n })
        })
        const reply = yield* channel.unary(services.Tikv.methods.KvPrewrite, request, {
          headers: {
            authorization: `Bearer ${token}`,
            ...(way === "forwarded" && { "tikv-forwarded-host": other.channel.address })
          }
        })
        expect([reply.errors, reply.onePcCommitTs]).toEqual([[], commitTs])
      })
    )
)
