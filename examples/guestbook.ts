/**
 * Three web servers that form their own database cluster. Start each in a terminal, then kill one: no data is lost.
 *
 *    export PEERS=127.0.0.1:2381,127.0.0.1:2382,127.0.0.1:2383
 *    NODE_HOST=127.0.0.1:2381 PORT=3011 bun examples/guestbook.ts data/a
 *    NODE_HOST=127.0.0.1:2382 PORT=3012 bun examples/guestbook.ts data/b
 *    NODE_HOST=127.0.0.1:2383 PORT=3013 bun examples/guestbook.ts data/c
 *
 *    curl -X PUT -d "hello" localhost:3011/ada
 *    curl localhost:3013
 *
 * The dashboard is at http://127.0.0.1:2381/dashboard/. deploy/kubernetes/application.yaml sets the other variables.
 */
import { createServer, type IncomingMessage } from "node:http"
import type { AddressInfo } from "node:net"
import { collection, KvError, open } from "reefkv"
import { z } from "zod"

const textBytesMax = 1_000
const entries = collection("entries", { key: [String], value: z.object({ number: z.number(), text: z.string() }) })

const { LISTEN, NODE_HOST, PEERS, PORT = "3011", PROBE_ADDR, TLS } = process.env
const tls = TLS === undefined ? undefined : { ca: `${TLS}/ca.crt`, cert: `${TLS}/tls.crt`, key: `${TLS}/tls.key` }
const db = await open(process.argv[2], {
  cluster: { host: NODE_HOST, peers: PEERS, listen: LISTEN, probeAddr: PROBE_ADDR, tls }
})

/** A guest signs once. So a browser that got no answer can send the same request to another server. */
const sign = (guest: string, text: string) =>
  db.transaction(async (tx) => {
    const known = await tx.in(entries).get(guest)
    if (known !== undefined) return known
    const entry = { number: Number(await tx.add(["guests"], 1n)), text }
    await tx.in(entries).put([guest], entry)
    return entry
  })

const answer = async (request: IncomingMessage): Promise<readonly [status: number, body: unknown]> => {
  if (request.method === "GET") {
    const rows = await db
      .in(entries)
      .list({ sort: ["number"] })
      .toArray()
    return [200, rows.map(([[guest], entry]) => ({ guest, ...entry }))]
  }
  const guest = /^\/(\w{1,40})$/.exec(request.url ?? "")?.[1]
  if (request.method !== "PUT" || guest === undefined) return [404, "GET /, or PUT /name"]
  if (!(Number(request.headers["content-length"]) <= textBytesMax)) return [413, `at most ${textBytesMax} bytes`]
  return [200, await sign(guest, Buffer.concat(await request.toArray()).toString())]
}

const server = createServer(async (request, response) => {
  const [status, body] = await answer(request).catch(
    (error) => [error instanceof KvError ? 503 : 500, `${error}`] as const
  )
  response.writeHead(status, { "content-type": "application/json" }).end(`${JSON.stringify(body)}\n`)
}).listen(Number(PORT), LISTEN ?? "127.0.0.1", () => {
  console.log(`http://localhost:${(server.address() as AddressInfo).port}`)
})

// Closing transfers the leadership of this node, so the other servers do not wait for an election.
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => server.close(() => db.close()))
