/**
 * A chat with rooms. Messages are stored for a week. A browser that reconnects gets each missed message once,
 * from a watch. A live query shows who has written in the last five minutes.
 *
 *    bun run chat          in memory, on http://localhost:3001; PORT chooses another port
 *    bun run chat data     in files
 *
 * With `connect("127.0.0.1:2379")` instead of `open`, several of these servers share their rooms.
 */
import { createServer, type IncomingMessage, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import { json } from "node:stream/consumers"
import { collection, type Database, open } from "reefkv"
import { z } from "zod"

const message = z.object({ name: z.string().min(1).max(100), text: z.string().min(1).max(1_000) })
type Message = z.infer<typeof message>
/** Keys are a room and the timestamp of the message, so each room is in order. */
export const messages = collection("messages", { key: [String, BigInt], value: message })
/** Keys are a room and a name. A row expires five minutes after that person's last message. */
const speakers = collection("speakers", { key: [String, String], value: z.literal(true) })

export const say = (db: Database, room: string, said: Message): Promise<void> =>
  db.transaction(async (tx) => {
    await tx.in(messages).insert([room, await tx.timestamp()], said, { ttl: "7d" })
    await tx.in(speakers).put([room, said.name], true, { ttl: "5m" })
  })

/** Yields the last messages of the room, or those since the revision `seen`, and then each new one. */
export async function* messagesIn(db: Database, room: string, seen: bigint | undefined, signal: AbortSignal) {
  const snapshot = db.snapshot()
  const since = seen ?? (await snapshot.timestamp())
  const changes = db.in(messages).watch({ prefix: [room], since, signal })
  if (seen === undefined) {
    const last = await snapshot
      .in(messages)
      .list({ prefix: [room], reverse: true, limit: 50 })
      .toArray()
    yield { revision: since, said: last.map(([, said]) => said).reverse() }
  }
  for await (const { revision, type, value } of changes) {
    if (type === "put") yield { revision, said: [value] }
  }
}

/** Yields the names of those who have written lately, and again whenever a name is added or expires. */
export const speakersIn = (db: Database, room: string, signal: AbortSignal): AsyncIterable<Array<string>> =>
  db.live(
    async (q) => {
      const rows = await q
        .in(speakers)
        .list({ prefix: [room], limit: 100 })
        .toArray()
      return rows.map(([[, name]]) => name)
    },
    { signal }
  )

/** Begins a response of server-sent events. The signal is aborted when the browser disconnects. */
const beginEvents = (response: ServerResponse): AbortSignal => {
  // Without the second header, nginx holds the events back.
  response.writeHead(200, { "content-type": "text/event-stream", "x-accel-buffering": "no" })
  // A proxy answers 504 if a quiet room sends no headers.
  response.flushHeaders()
  const closed = new AbortController()
  response.once("close", () => closed.abort())
  return closed.signal
}

const respond = async (db: Database, request: IncomingMessage, response: ServerResponse): Promise<void> => {
  const { pathname, searchParams } = new URL(request.url ?? "/", "http://chat")
  const [, name, wantsSpeakers] = /^\/rooms\/([^/]+)(\/speakers)?$/.exec(pathname) ?? []
  const room = name && decodeURIComponent(name)
  if (room === undefined) {
    response.writeHead(200, { "content-type": "text/html; charset=utf-8" }).end(page)
  } else if (wantsSpeakers !== undefined) {
    for await (const names of speakersIn(db, room, beginEvents(response))) {
      response.write(`data: ${JSON.stringify(names)}\n\n`)
    }
  } else if (request.method === "POST") {
    await say(db, room, message.parse(await json(request)))
    response.writeHead(204).end()
  } else {
    // The browser returns the id of the last event when it connects again.
    const lastId = request.headers["last-event-id"] ?? searchParams.get("seen")
    const seen = typeof lastId === "string" && lastId !== "" ? BigInt(lastId) : undefined
    for await (const { revision, said } of messagesIn(db, room, seen, beginEvents(response))) {
      response.write(`id: ${revision}\ndata: ${JSON.stringify(said)}\n\n`)
    }
  }
}

const page = `<!doctype html><html lang="en"><title>Chat</title>
<meta name="viewport" content="width=device-width, initial-scale=1">
<style>
  :root { color-scheme: light dark; font: 1rem/1.5 system-ui, sans-serif }
  body { max-width: 32rem; margin: 2rem auto; padding: 0 1rem; overflow-wrap: anywhere }
  input, button { font: inherit; padding: 0.4rem 0.8rem; border: 1px solid #8888; border-radius: 0.4rem }
  button { background: #0b6e7a; color: white; cursor: pointer; white-space: nowrap }
  ul { padding: 0; list-style: none }
  li { padding: 0.4rem 0; border-bottom: 1px solid #8884 }
  form { display: grid; grid-template-columns: 1fr 2fr auto; gap: 0.5rem }
  input { min-width: 0 }
</style>
<h1>Chat</h1>
<p>Active: <span></span></p>
<ul></ul>
<form><input name="author" placeholder="name" required> <input name="text" placeholder="message" required> <button>Send</button></form>
<script>
  const room = "/rooms/" + encodeURIComponent(location.hash.slice(1) || "all")
  onhashchange = () => location.reload()
  // The browser reconnects by itself, but not after an error status, such as a proxy's 502 during a restart.
  const listen = (path, show, seen = "") => {
    const source = new EventSource(path + "?seen=" + seen)
    source.onmessage = ({ data, lastEventId }) => {
      seen = lastEventId
      show(data)
    }
    source.onerror = () => source.readyState === EventSource.CLOSED && setTimeout(listen, 2000, path, show, seen)
  }
  listen(room, (data) => {
    for (const said of JSON.parse(data)) {
      const line = document.createElement("li")
      line.textContent = said.name + ": " + said.text
      document.querySelector("ul").append(line)
    }
  })
  listen(room + "/speakers", (data) => {
    document.querySelector("span").textContent = JSON.parse(data).join(", ")
  })
  document.querySelector("form").onsubmit = (event) => {
    event.preventDefault()
    const { author, text } = event.target.elements
    fetch(room, { method: "POST", body: JSON.stringify({ name: author.value, text: text.value }) })
    text.value = ""
  }
</script>`

if (import.meta.main) {
  const db = await open(process.argv[2] ?? ":memory:")
  const server = createServer((request, response) => {
    respond(db, request, response).catch((error: Error) => {
      const isWrong = error instanceof z.ZodError || error instanceof SyntaxError
      if (response.headersSent) response.destroy()
      else response.writeHead(isWrong ? 400 : 500).end(error.message)
    })
  })
  server.listen(Number(process.env["PORT"] ?? 3001), () => {
    console.log(`The chat is open: http://localhost:${(server.address() as AddressInfo).port}/#all`)
  })
  process.once("SIGINT", async () => {
    server.close()
    server.closeAllConnections()
    await db.close()
  })
}
