import { expect, test } from "bun:test"
import { eventsOf, startServer } from "./program.ts"

test("chat: a room has its messages in order, and a browser that was away gets those that it has missed", async () => {
  const { stop, url } = await startServer("chat.ts")
  expect(await (await fetch(url)).text()).toContain("<h1>Chat</h1>")
  const say = async (room: string, name: string, text: string) =>
    (await fetch(`${url}/rooms/${room}`, { method: "POST", body: JSON.stringify({ name, text }) })).status
  expect(await say("tea", "Ada", "hello")).toBe(204)

  const bob = await eventsOf(`${url}/rooms/tea`)
  expect(await bob.next()).toEqual([{ name: "Ada", text: "hello" }])
  const speakers = await eventsOf(`${url}/rooms/tea/speakers`)
  expect(await speakers.next()).toEqual(["Ada"])
  await say("coffee", "Eve", "another room")
  await say("tea", "Ada", "are you there?")
  expect(await bob.next()).toEqual([{ name: "Ada", text: "are you there?" }])
  await bob.close()

  await say("tea", "Ada", "Bob?")
  await say("tea", "Ada", "I have to go")
  const again = await eventsOf(`${url}/rooms/tea`, bob.lastId())
  expect([await again.next(), await again.next()]).toEqual([
    [{ name: "Ada", text: "Bob?" }],
    [{ name: "Ada", text: "I have to go" }]
  ])
  expect(await say("tea", "Bob", "")).toBe(400)
  await say("tea", "Bob", "bye")
  expect(await speakers.next()).toEqual(["Ada", "Bob"])
  await speakers.close()
  await again.close()
  expect(await stop()).toBe(0)
})
