/** `consistency-check` against a mock cluster, whose scheduler removes the outvoted replica before `ctl` has seen it halted. */
import { expect, test } from "bun:test"
import { once } from "node:events"
import { createServer } from "node:http2"
import { runAt } from "./support/runCtl.ts"

const peers = [1, 2, 3].map((id) => ({ id: 10 + id, store_id: id, role: 0 }))
const region = { id: 7, start_key: "", end_key: "", epoch: { conf_ver: 3, version: 1 }, peers, leader: peers[0] }
const replica = {
  ...region,
  ...{ peer_id: 11, leader_peer_id: 11, role: "follower", term: 1, damage: null },
  ...{ is_voting: false, mismatch: null, merging_into: null },
  ...{ applied_index: 9, commit_index: 9, last_index: 9, last_term: 1, truncated_index: 0 },
  ...{ approximate_bytes: 0, approximate_keys: 0 }
}

const serve = (answer: (path: string) => Response) =>
  Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: ({ url }) => answer(new URL(url).pathname) })

/** Answers each gRPC call with an empty message. */
const serveLeader = async (onCall: () => void) => {
  const server = createServer().on("stream", (stream) => {
    onCall()
    stream.resume()
    stream.respond({ ":status": 200, "content-type": "application/grpc" }, { waitForTrailers: true })
    stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }))
    stream.end(new Uint8Array(5))
  })
  await once(server.listen(0, "127.0.0.1"), "listening")
  return { address: `127.0.0.1:${server.address().port}`, [Symbol.dispose]: () => server.close() }
}

test("a replica that is removed directly after it has shown another hash is reported as outvoted", async () => {
  let isChecked = false
  let isRemoved = false
  using leader = await serveLeader(() => {
    isChecked = true
  })
  const replicaWith = (hash: string) => Response.json({ ...replica, checked: isChecked ? { index: 9, hash } : null })
  await using healthy = serve(() => replicaWith("AA"))
  await using odd = serve(() => {
    if (isRemoved) return Response.json("there is no region 7", { status: 404 })
    isRemoved = isChecked
    return replicaWith("BB")
  })
  await using scheduler = serve((path) => {
    if (path.endsWith("/region/id/7")) return Response.json({ ...region, peers: isRemoved ? peers.slice(0, 2) : peers })
    if (path === "/ready") return Response.json({ ready: true })
    const id = Number(path.split("/store/")[1])
    const store = { id, address: leader.address, status_address: (id === 3 ? odd : healthy).url.host, state_name: "Up" }
    return Response.json({ store, status: {} })
  })
  expect(String(await runAt(scheduler.url.host, "consistency-check", "7"))).toContain(
    "different  store 3 differs from the leader on store 1; it is halted, and the scheduler replaces it"
  )
})
