import { expect, test } from "bun:test"
import { EventEmitter } from "node:events"
import { DescriptorRoom } from "../../src/disk/DescriptorRoom.ts"

/** A process with 1,024 descriptors, of which files use the first 50. */
const crowded = () => {
  let used = 50
  const room = new DescriptorRoom(1_024, () => used)
  const connect = (remoteAddress) => {
    const socket = Object.assign(new EventEmitter(), { remoteAddress })
    if (!room.admits(socket)) return undefined
    used++
    return () => {
      used--
      socket.emit("close")
    }
  }
  const fill = (address) => Array.from({ length: 2_000 }, () => connect(address)).filter(Boolean)
  return { connect, fill, used: () => used }
}

test("connections of any number of machines leave a quarter of the descriptors free", () => {
  const { fill, used } = crowded()
  for (let machine = 0; machine < 20; machine++) fill(`10.0.0.${machine}`)
  expect(used()).toBe(768)
})

test("a machine that leaves connections open does not keep other machines out", () => {
  const { connect, fill } = crowded()
  fill("10.0.0.9")
  expect(connect("10.0.0.9")).toBeUndefined()
  expect(fill("10.0.0.2")).toHaveLength(16)
})

test("closed connections do not count for their machine", () => {
  const { fill } = crowded()
  fill("10.0.0.9")
  for (const close of fill("10.0.0.2")) close()
  expect(fill("10.0.0.2")).toHaveLength(16)
})
