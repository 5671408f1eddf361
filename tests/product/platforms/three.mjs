// Three nodes in one program. One writes and stops, and the others go on.
import { get } from "node:http"
import { open } from "reefkv"

const peers = [7011, 7012, 7013].map((port) => `127.0.0.1:${port}`)
const start = (host, i) => open(`data/three-${i}`, { cluster: { host, peers, startTimeoutMs: 300_000 }, onEvent() {} })
const [first, ...others] = await Promise.all(peers.map(start))
const before = await first.add(["visits"], 1n)
await first.close()
// `fetch` cannot connect under wine 8.
const page = await new Promise((resolve) => get(`http://${peers[1]}/dashboard/`, { agent: false }, resolve))
console.log(before, await others[0].add(["visits"], 1n), page.resume().statusCode)
await Promise.all(others.map((db) => db.close()))
