/** How the page judges a silent scheduler, on fake timers. */
import { afterEach, expect, jest, spyOn, test } from "bun:test"
import { follow, Live } from "../src/page/state/Live.ts"

afterEach(() => {
  jest.useRealTimers()
  jest.restoreAllMocks()
})

test("the page polls after its last message, reports 10 s of silence, and ends the warning at an empty answer", async () => {
  jest.useFakeTimers()
  const requests = []
  spyOn(globalThis, "fetch").mockImplementation(
    (url, { headers }) => new Promise((answer) => requests.push({ url, lastId: headers["last-event-id"], answer }))
  )
  /** Returns when the page has read the whole response. */
  const answer = async (text) => {
    const pieces = text === "" ? [] : [new TextEncoder().encode(text)]
    const read = async () => ({ done: pieces.length === 0, value: pieces.pop() })
    requests.at(-1).answer({ ok: true, body: { getReader: () => ({ read }) } })
    for (let turn = 0; turn < 50; turn++) await Promise.resolve()
  }
  const live = new Live()
  const states = []
  live.subscribe(() => states.push(live.snapshot().connection))
  const stop = follow(live, "./api/live")
  await answer('id: 1\ndata: {"type":"state","state":{"events":[]}}\n\n')
  for (let poll = 0; poll < 100; poll++) {
    jest.advanceTimersByTime(250)
    await answer("")
  }
  expect(states).toEqual(["live"])
  expect(requests).toHaveLength(101)
  expect(requests.at(-1)).toMatchObject({ url: "./api/live?once", lastId: "1" })
  jest.advanceTimersByTime(10_000)
  await answer("")
  expect(states).toEqual(["live", "lost", "live"])
  stop()
  jest.clearAllTimers()
})
