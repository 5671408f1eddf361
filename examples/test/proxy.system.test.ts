/** What the examples' streams need behind a proxy. */
import { expect, test } from "bun:test"
import { eventsOf, startServer } from "./program.ts"

const bufferingOf = async (url: string) => {
  const { body, headers } = await fetch(url)
  await body?.cancel()
  return headers.get("x-accel-buffering")
}

test("shop: the stream turns off buffering", async () => {
  const { stop, url } = await startServer("shop.ts")
  try {
    expect(await bufferingOf(`${url}/products`)).toBe("no")
  } finally {
    await stop()
  }
})

test("chat: a new stream resumes in a quiet room, and sends its headers before any message", async () => {
  const { stop, url } = await startServer("chat.ts")
  try {
    const room = `${url}/rooms/tea`
    expect(await bufferingOf(room)).toBe("no")
    const first = await eventsOf(`${room}?seen=`)
    expect(await first.next()).toEqual([])
    await first.close()
    const second = await eventsOf(`${room}?seen=${first.lastId()}`)
    const said = { name: "Ada", text: "hello" }
    await fetch(room, { method: "POST", body: JSON.stringify(said) })
    expect(await second.next()).toEqual([said])
    await second.close()
  } finally {
    await stop()
  }
})
