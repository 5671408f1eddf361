import { expect, test } from "bun:test"
import { scriptedStores } from "../scriptedStores.ts"

const setUp = () => {
  const { advance, nowMs, parts } = scriptedStores()
  const { bodies } = parts
  const events: Array<string> = []
  const watch = (dueMs: number) => {
    const end = (event: string) => {
      events.push(event)
      bodies.delete(watched)
    }
    const watched = { dueMs, onDue: () => end(`due at ${nowMs()}`), abandon: ({ reason }) => end(`${dueMs} ${reason}`) }
    bodies.add(watched)
    return watched
  }
  return { advance, bodies, events, watch }
}

test("work is notified at its deadline, unless it has ended", () => {
  const { advance, bodies, events, watch } = setUp()
  const [, ended] = [30, 20, 10].map(watch)
  bodies.delete(ended)
  advance(100)
  expect(events).toEqual(["due at 10", "due at 30"])
})

test("closing abandons the running work, and any that starts later", () => {
  const { advance, bodies, events, watch } = setUp()
  watch(10)
  bodies.close()
  watch(20)
  advance(100)
  expect(events).toEqual(["10 closed", "20 closed"])
})
