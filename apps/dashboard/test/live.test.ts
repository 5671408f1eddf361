/** How the page judges a silent scheduler, on fake timers. */
import { afterEach, expect, jest, spyOn, test } from "bun:test"
import { follow, Live } from "../src/page/state/Live.ts"

afterEach(() => {
  jest.useRealTimers()
  jest.restoreAllMocks()
})

test("pings keep the page live, 10 s of silence do not, and the next ping ends the warning", async () => {
  jest.useFakeTimers()
  let reading = Promise.withResolvers()
  const read = () => new Promise((resolve) => reading.resolve(resolve))
  spyOn(globalThis, "fetch").mockResolvedValue({ ok: true, body: { getReader: () => ({ read }) } })
  /** Returns when the page has handled the text, and reads again. */
  const send = async (text) => {
    const deliver = await reading.promise
    reading = Promise.withResolvers()
    deliver({ done: false, value: new TextEncoder().encode(text) })
    await reading.promise
  }
  const live = new Live()
  const stop = follow(live, "./api/live")
  await send('id: 1\ndata: {"type":"state","state":{"events":[]}}\n\n')
  for (let ping = 0; ping < 30; ping++) {
    jest.advanceTimersByTime(2_000)
    expect(live.snapshot().connection).toBe("live")
    await send(":\n\n")
  }
  jest.advanceTimersByTime(10_000)
  expect(live.snapshot().connection).toBe("lost")
  await send(":\n\n")
  expect(live.snapshot().connection).toBe("live")
  stop()
  jest.clearAllTimers()
})
