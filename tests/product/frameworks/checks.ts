/** What the tests of all recipes observe: mails, the end of a server, and the answers of probe.js. */
import { expect } from "bun:test"
import { mkdtempSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { freeAddresses } from "@reefkv/node/testing"
import { call, type Server, type Workshop } from "./Workshop.ts"

export const probeRoute = (folder: string): string => `
  import { probe } from "${folder}/probe.js"
  export const POST = async (event) => Response.json(await probe(await (event.request ?? event).json()))`

/** Receives the mails of an application. It does not answer the one to `slow@x.org` until `release`. */
export const makeMailServer = () => {
  const received: Array<string> = []
  const released = Promise.withResolvers<void>()
  const server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    idleTimeout: 0,
    fetch: async (request) => {
      const email = await request.text()
      received.push(email)
      if (email === "slow@x.org") await released.promise
      return new Response()
    }
  })
  return { received, url: server.url.href, release: released.resolve, [Symbol.dispose]: () => void server.stop(true) }
}

export const accepts = ({ address }: Server): Promise<boolean> =>
  fetch(`http://${address}/api/users?email=none`, { keepalive: false }).then(
    () => true,
    () => false
  )

export const expectClosed = async ({ process: child }: Server): Promise<void> => {
  const { lines, signal, stderr } = await child.awaitEnd()
  expect({ signal, stderr }).toEqual({ signal: undefined, stderr: "" })
  expect(lines).toContain("the database is closed")
}

export const newDirectory = (workshop: Workshop): string => join(mkdtempSync(join(workshop.root, "data-")), "app.db")

/** `question`: a function of probe.js. */
export const ask = async (workshop: Workshop, server: Server, question: string) => {
  const request = { question, directory: newDirectory(workshop), host: freeAddresses(1)[0] }
  return (await call(server, "/api/probe", request)).answer
}

/** A store also works without the library for locks and without its thread, so only this shows that a build has lost them. */
export const partsOf = async (workshop: Workshop, server: Server) => ({
  entries: await ask(workshop, server, "entries"),
  hasLocks: readFileSync(`/proc/${server.process.pid}/maps`, "utf8").includes("fs-native-extensions.node"),
  thread: await ask(workshop, server, "thread"),
  sql: await ask(workshop, server, "sql"),
  node: await ask(workshop, server, "node")
})

export const allParts = {
  entries: "function function function function",
  sql: "selected",
  hasLocks: true,
  thread: "answered",
  node: "dashboard"
}
