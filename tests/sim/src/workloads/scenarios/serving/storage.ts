/** Guarantees of raw commands for ranges and batches, which the histories of single keys do not cover. */
import type { RegionReply, UnaryMethod } from "@reefkv/client"
import { type kvrpcpb, type metapb, services } from "@reefkv/wire"
import type { RequestEnd } from "../../KvClient.ts"
import type { Scenarios } from "../calm.ts"
import { bytesOf, type Steps } from "../steps.ts"

type AnyRequest = { readonly context: kvrpcpb.Context | undefined }
type Body<Request> = (context: kvrpcpb.Context, region: metapb.Region) => Partial<Request>

const { methods } = services.Tikv

const textOf = (bytes: Uint8Array): string => new TextDecoder().decode(bytes)
const empty = new Uint8Array(0)
const pairOf = (key: string, value: string) => ({
  error: undefined,
  key: bytesOf(key),
  value: bytesOf(value),
  commitTs: 0n
})

/** Sends the request to the leader of the key's region, and retries until the timeout. */
const tryAsk = <Request extends AnyRequest, Response extends RegionReply>(
  s: Steps,
  method: UnaryMethod<Request, Response>,
  key: string,
  body: Body<Request>
): RequestEnd<Response> =>
  s.run.wait<RequestEnd<Response>>(method.name, (done) => s.newClient().request(method, key, body, done))
const ask = <Request extends AnyRequest, Response extends RegionReply>(
  s: Steps,
  method: UnaryMethod<Request, Response>,
  key: string,
  body: Body<Request>
): Response => {
  const end = tryAsk(s, method, key, body)
  if (end.type !== "answered") throw s.world.fail(`${method.name} of ${key} is ${end.type}`)
  return end.answer
}

const sliced = { scanSliceEntries: 2 }

export const storage: Scenarios = {
  scan_sees_one_state: {
    what: "a scan that is read in slices returns the state of one moment while batches write all of its keys",
    options: { store: sliced, network: { latencyMaxMs: 1 }, disk: { syncMaxMs: 0, writeMaxMs: 0 } },
    plot: (s) => {
      const keys = Array.from({ length: 12 }, (_, i) => `n${String(i).padStart(2, "0")}`)
      let over = false
      let scans = 0
      let busy = 0
      const repeat = (act: (done: () => void) => void): void => {
        busy++
        const next = (): void => {
          if (over) busy--
          else s.world.after(s.rng.between(0, 3), s.cluster.clients, () => act(next))
        }
        next()
      }
      const writer = s.newClient()
      let written = 0
      const write = (done: () => void): void => {
        written++
        const pairs = keys.map((key) => pairOf(key, `${written}`))
        writer.request(methods.RawBatchPut, "n", (context) => ({ context, pairs }), done)
      }
      s.run.wait<void>("the first batch", (done) => write(() => done()))
      repeat(write)
      for (let i = 0; i < 3; i++) {
        const reader = s.newClient()
        repeat((done) => {
          const reverse = s.rng.chance(0.5)
          const [startKey, endKey] = reverse ? [bytesOf("o"), bytesOf("n")] : [bytesOf("n"), bytesOf("o")]
          const body: Body<kvrpcpb.RawScanRequest> = (context) => ({ context, startKey, endKey, reverse, limit: 100 })
          reader.request(methods.RawScan, "n", body, (end) => {
            if (end.type === "answered") {
              scans++
              const found = end.answer.kvs.map(({ value }) => textOf(value))
              if (found.length !== keys.length || new Set(found).size !== 1) {
                s.world.fail(`a scan returned parts of several batches: ${found.join(" ")}`)
              }
            }
            done()
          })
        })
      }
      // Pause the leader repeatedly. After each pause many requests arrive at once, so that slices of scans interleave
      // with writes.
      for (let i = 0; i < 80; i++) {
        if (i === 40) s.transferLeader("n", s.followers("n")[0])
        const { host } = s.leader("n").store
        host.pause()
        s.forMs(s.rng.between(4, 10))
        host.resume()
        s.forMs(s.rng.between(2, 8))
      }
      over = true
      s.until("the last of them ends", () => busy === 0)
      s.assert(scans > 50 && written > 20, `${scans} scans and ${written} batches are no race`)
    }
  },
  raw_ranges: {
    what: "scans, checksums and range deletes end at the region's end, before their end key, and at their limit",
    options: { store: sliced },
    plot: (s) => {
      const left = ["k", "k\0", "k\0\0", "ka", "kb", "kb\0"]
      const right = ["m", "ma", "n"]
      for (const key of [...left, ...right]) s.put(key, `of ${key}`)
      s.split("m")
      for (const store of s.stores) s.holds(store, "n", "of n")
      const { rng } = s
      const scan = (
        key: string,
        what: (region: metapb.Region) => Partial<kvrpcpb.RawScanRequest>
      ): ReadonlyArray<string> =>
        ask(s, methods.RawScan, key, (context, region) => ({
          context,
          limit: 100,
          keyOnly: rng.chance(0.5),
          ...what(region)
        })).kvs.map((pair) => (pair.error === undefined ? textOf(pair.key) : "an error"))
      const expect = (what: string, found: ReadonlyArray<string>, wanted: ReadonlyArray<string>): void =>
        s.assert(JSON.stringify(found) === JSON.stringify(wanted), `${what}: ${JSON.stringify(found)}`)
      const reversed = (keys: ReadonlyArray<string>): ReadonlyArray<string> => [...keys].reverse()

      // The end of a range may be outside of the region, because clients scan region after region.
      expect(
        "a scan beyond the region",
        scan("k", () => ({ startKey: bytesOf("k"), endKey: rng.pick([empty, bytesOf("z")]) })),
        left
      )
      expect(
        "a scan back beyond the region",
        scan("n", () => ({ startKey: rng.pick([empty, bytesOf("z")]), endKey: empty, reverse: true })),
        reversed(right)
      )
      expect(
        "a scan back from the region's end",
        scan("k", ({ endKey }) => ({ startKey: endKey, endKey: bytesOf("k"), reverse: true })),
        reversed(left)
      )
      for (const limit of [1, 2, 3, 5]) {
        expect(
          `a scan of ${limit}`,
          scan("k", () => ({ startKey: bytesOf("k"), limit })),
          left.slice(0, limit)
        )
        expect(
          `a scan back of ${limit}`,
          scan("k", ({ endKey }) => ({ startKey: endKey, reverse: true, limit })),
          reversed(left).slice(0, limit)
        )
      }
      expect(
        "a scan to a key",
        scan("k", () => ({ startKey: bytesOf("k\0"), endKey: bytesOf("kb") })),
        left.slice(1, 4)
      )
      // The start of a scan must be in the region. Otherwise the client has sent the scan to the wrong region.
      for (const range of [
        { startKey: bytesOf("n"), reverse: false },
        { startKey: bytesOf("z"), reverse: true }
      ]) {
        const end = tryAsk(s, methods.RawScan, "k", (context) => ({ context, limit: 10, ...range }))
        s.assert(end.type === "given up", `a scan that begins beyond the region is ${end.type}`)
      }
      const before = tryAsk(s, methods.RawScan, "n", (context, region) => ({
        context,
        startKey: region.startKey,
        reverse: true,
        limit: 10
      }))
      s.assert(before.type === "given up", "a scan back from before the region is answered")

      const sum = (startKey: string, endKey: string) =>
        ask(s, methods.RawChecksum, "k", (context) => ({
          context,
          ranges: [{ startKey: bytesOf(startKey), endKey: bytesOf(endKey) }]
        }))
      const [whole, first, second] = [sum("k", "m"), sum("k", "ka"), sum("ka", "m")] as const
      s.assert(whole.totalKvs === left.length, `a checksum counts ${whole.totalKvs} pairs`)
      const bytes = left.reduce((total, key) => total + 2 * key.length + "of ".length, 0)
      s.assert(whole.totalBytes === bytes, `a checksum counts ${whole.totalBytes} bytes of ${bytes}`)
      s.assert(
        (first.checksum ^ second.checksum) === whole.checksum,
        "the checksums of two parts do not give that of the whole"
      )

      const isThere = (key: string): boolean =>
        !ask(s, methods.RawGet, key, (context) => ({ context, key: bytesOf(key) })).notFound
      const deleteRange = (startKey: string, endKey: string): void => {
        ask(s, methods.RawDeleteRange, "k", (context) => ({
          context,
          startKey: bytesOf(startKey),
          endKey: bytesOf(endKey)
        }))
      }
      deleteRange("kb", "kb")
      s.assert(isThere("kb"), "the deletion of an empty range deleted a key")
      deleteRange("k\0", "kb")
      const found = left.filter(isThere)
      s.assert(
        JSON.stringify(found) === JSON.stringify(["k", "kb", "kb\0"]),
        `a range deletion left ${JSON.stringify(found)}`
      )
      const isLeft = (what: string): void =>
        s.assert(right.every(isThere) && isThere("k"), `the deletion of ${what} deleted keys outside of it`)
      deleteRange("kb", "m")
      isLeft("a range up to the region's end")
      s.put("kb", "again")
      deleteRange("kb", "")
      isLeft("a range without an end")
      s.assert(!isThere("kb"), "the deletion of a range without an end left a key")
    }
  }
}
