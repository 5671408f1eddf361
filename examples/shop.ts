/**
 * A web shop. Transactions prevent overselling, and a watch shows each change immediately in all browsers.
 *
 *    bun run shop          in memory, on http://localhost:3000; PORT chooses another port
 *    bun run shop data     in files
 */
import { createServer, type IncomingMessage, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import { json } from "node:stream/consumers"
import { collection, type Database, open } from "reefkv"
import { z } from "zod"

export const products = collection("products", {
  key: [String],
  value: z.object({ name: z.string(), cents: z.int(), stock: z.int().nonnegative() })
})
const order = z.object({ product: z.string(), customer: z.string().min(1), count: z.int().positive() })
export const orders = collection("orders", { key: [Number], value: order, index: ["customer"] })

/** Adds the products that are missing, so a shop with files keeps the stock of its last run. */
export const stockUp = (db: Database): Promise<void> =>
  db.transaction(async (tx) => {
    for (const [id, name, cents, stock] of [
      ["tea", "Green tea", 450, 10],
      ["cup", "Blue cup", 900, 3]
    ] as const) {
      if ((await tx.in(products).get(id)) === undefined) await tx.in(products).put([id], { name, cents, stock })
    }
  })

/** Takes the goods from the stock and stores the order, or does nothing. Returns the order's number, or undefined. */
export const buy = (db: Database, ordered: z.infer<typeof order>): Promise<number | undefined> =>
  db.transaction(async (tx) => {
    const product = await tx.in(products).get(ordered.product)
    if (product === undefined || product.stock < ordered.count) return undefined
    await tx.in(products).put([ordered.product], { ...product, stock: product.stock - ordered.count })
    const id = Number(await tx.add(["orders"], 1n))
    await tx.in(orders).insert([id], ordered)
    return id
  })

/** Yields all products, and then each one that changes, until the signal is aborted. */
export async function* follow(db: Database, signal: AbortSignal): AsyncGenerator<{ id: string; stock: number }> {
  const snapshot = db.snapshot()
  const since = await snapshot.timestamp()
  for await (const [[id], product] of snapshot.in(products).list()) yield { id, ...product }
  for await (const { key, value } of db.in(products).watch({ since, signal })) yield { id: key[0], stock: 0, ...value }
}

/** Sends the products as server-sent events. */
const sendProducts = async (db: Database, response: ServerResponse): Promise<void> => {
  // Without the second header, nginx holds the events back.
  response.writeHead(200, { "content-type": "text/event-stream", "x-accel-buffering": "no" })
  const closed = new AbortController()
  response.once("close", () => closed.abort())
  for await (const product of follow(db, closed.signal)) response.write(`data: ${JSON.stringify(product)}\n\n`)
}

const respond = async (db: Database, request: IncomingMessage, response: ServerResponse): Promise<void> => {
  const { pathname, searchParams } = new URL(request.url ?? "/", "http://shop")
  const answer = (status: number, body: unknown) =>
    response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body))
  if (pathname === "/products") return sendProducts(db, response)
  if (pathname !== "/orders") {
    response.writeHead(200, { "content-type": "text/html; charset=utf-8" }).end(page)
  } else if (request.method === "POST") {
    const id = await buy(db, order.parse(await json(request)))
    if (id === undefined) answer(409, "sold out")
    else answer(201, { id })
  } else {
    const found = await db
      .in(orders)
      .find({ customer: searchParams.get("customer") ?? "" })
      .toArray()
    answer(
      200,
      found.map(([[id], one]) => ({ id, ...one }))
    )
  }
}

const page = `<!doctype html><html lang="en"><title>Shop</title>
<meta name="viewport" content="width=device-width, initial-scale=1">
<style>
  :root { color-scheme: light dark; font: 1rem/1.5 system-ui, sans-serif }
  body { max-width: 32rem; margin: 2rem auto; padding: 0 1rem; overflow-wrap: anywhere }
  input, button { font: inherit; padding: 0.4rem 0.8rem; border: 1px solid #8888; border-radius: 0.4rem }
  button { background: #0b6e7a; color: white; cursor: pointer; white-space: nowrap }
  button:disabled { opacity: 0.4; cursor: default }
  table { width: 100%; border-collapse: collapse; font-variant-numeric: tabular-nums }
  td { padding: 0.6rem 0; border-bottom: 1px solid #8884 }
  td + td { padding-left: 0.8rem; text-align: right; white-space: nowrap }
</style>
<h1>Shop</h1>
<p><label>Your name: <input id="customer" value="Ada"></label></p>
<table></table>
<p id="result" role="status"></p>
<script>
  const table = document.querySelector("table")
  const euros = new Intl.NumberFormat("en", { style: "currency", currency: "EUR" })
  const buy = async (product) => {
    const order = JSON.stringify({ product, customer: customer.value, count: 1 })
    const response = await fetch("/orders", { method: "POST", body: order })
    const answer = await response.json()
    result.textContent = response.ok ? "Thank you! Order " + answer.id : answer
  }
  const show = ({ data }) => {
    const { id, name, cents, stock } = JSON.parse(data)
    const row = document.getElementById(id) ?? table.insertRow()
    row.id = id
    row.replaceChildren()
    for (const text of [name, euros.format(cents / 100), stock + " left"]) row.insertCell().textContent = text
    const button = document.createElement("button")
    button.textContent = "Buy"
    button.disabled = stock === 0
    button.onclick = () => buy(id)
    row.insertCell().append(button)
  }
  // The browser reconnects by itself, but not after an error status, such as a proxy's 502 during a restart.
  const listen = () => {
    const source = new EventSource("/products")
    source.onmessage = show
    source.onerror = () => source.readyState === EventSource.CLOSED && setTimeout(listen, 2000)
  }
  listen()
</script>`

// A test imports this file, and runs the functions above in the simulator.
if (import.meta.main) {
  const db = await open(process.argv[2] ?? ":memory:")
  await stockUp(db)
  const server = createServer((request, response) => {
    respond(db, request, response).catch((error: Error) => {
      const isWrong = error instanceof z.ZodError || error instanceof SyntaxError
      if (response.headersSent) response.destroy()
      else response.writeHead(isWrong ? 400 : 500).end(JSON.stringify(error.message))
    })
  })
  server.listen(Number(process.env["PORT"] ?? 3000), () => {
    console.log(`The shop is open: http://localhost:${(server.address() as AddressInfo).port}`)
  })
  process.once("SIGINT", async () => {
    server.close()
    server.closeAllConnections()
    await db.close()
  })
}
