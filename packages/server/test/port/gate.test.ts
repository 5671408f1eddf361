import { expect, test } from "bun:test"
import { PassThrough } from "node:stream"
import { text } from "node:stream/consumers"
import { setImmediate as nextTurn } from "node:timers/promises"
import { makeGate } from "../../src/port/gate.ts"

test("a connection that arrives while the store starts keeps its first bytes", async () => {
  const [socket, server] = [new PassThrough(), new PassThrough()]
  const gate = makeGate(1)
  gate.enter(socket)
  socket.resume().write("preface")
  await nextTurn()
  gate.open((entered) => entered.pipe(server))
  socket.end(", request")
  expect(await text(server)).toBe("preface, request")
})
