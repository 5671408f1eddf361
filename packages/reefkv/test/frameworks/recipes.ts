/** The applications of docs/guide/frameworks.md, and what each of them must do. */
import { expect } from "bun:test"
import { mkdtempSync, readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { awaitCondition, freeAddresses } from "@reefkv/process/testing"
import { Reader } from "../guide/Reader.ts"
import { call, type Files, type Server, type Workshop } from "./Workshop.ts"

const guide = new Reader("frameworks.md")

/** The first line of a block names its file. */
export const filesOf = (chapter: string): Files =>
  Object.fromEntries(guide.blocks(chapter).map(({ text }) => [/^\/\/ (\S+)\n/.exec(text)?.[1], text]))

/** The files of a chapter, the shared module at `database`, and beside it `mail.ts` and `probe.js`. */
const recipe = (chapter: string, database: string): Files => ({
  ...filesOf(chapter),
  [database]: filesOf("The database")["database.ts"],
  [join(dirname(database), "mail.ts")]:
    'export const sendMail = (email: string) => fetch(process.env.MAIL_URL ?? "", { method: "POST", body: email })',
  [join(dirname(database), "probe.js")]: readFileSync(join(import.meta.dir, "probe.js"), "utf8")
})

const probeRoute = (folder: string): string => `
  import { probe } from "${folder}/probe.js"
  export const POST = async (event) => Response.json(await probe(await (event.request ?? event).json()))`

export const nextFiles: Files = {
  ...recipe("Next.js", "lib/database.ts"),
  "app/layout.tsx": "export default ({ children }: React.PropsWithChildren) => <html><body>{children}</body></html>",
  "app/api/probe/route.js": probeRoute("../../../lib")
}

export const nuxtFiles: Files = {
  ...recipe("Nuxt", "server/utils/database.ts"),
  // Prerendering runs the server's plugins during the build.
  "nuxt.config.ts": 'export default { devtools: { enabled: false }, nitro: { prerender: { routes: ["/api/early"] } } }',
  "server/api/early.js": 'export default defineEventHandler(() => "early")',
  "server/api/probe.js": "export default defineEventHandler(async (event) => probe(await readBody(event)))"
}

export const svelteKitFiles: Files = {
  ...recipe("SvelteKit", "src/lib/server/database.ts"),
  "vite.config.js": `
    import adapter from "@sveltejs/adapter-node"
    import { sveltekit } from "@sveltejs/kit/vite"
    export default { plugins: [sveltekit({ adapter: adapter() })] }`,
  "src/app.html": "<html><head>%sveltekit.head%</head><body><div>%sveltekit.body%</div></body></html>",
  "src/routes/api/early/+server.js": 'export const prerender = true\nexport const GET = () => new Response("early")',
  "src/routes/api/probe/+server.js": probeRoute("../../../lib/server")
}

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

const accepts = ({ address }: Server): Promise<boolean> =>
  fetch(`http://${address}/api/users?email=none`, { keepalive: false }).then(
    () => true,
    () => false
  )

const expectClosed = async ({ process: child }: Server): Promise<void> => {
  const { lines, signal, stderr } = await child.awaitEnd()
  expect({ signal, stderr }).toEqual({ signal: undefined, stderr: "" })
  expect(lines).toContain("the database is closed")
}

/**
 * Signs up users, stops the server during a job, and finds the users after a restart. `store`: the variable that selects the
 * database. `whileRunning` gets the second server.
 */
export const livesThroughRestart = async (
  workshop: Workshop,
  command: ReadonlyArray<string>,
  store: Record<string, string>,
  whileRunning: (server: Server) => Promise<void> = async () => {}
): Promise<void> => {
  using mail = makeMailServer()
  const env = { ...store, MAIL_URL: mail.url }
  const first = await workshop.serve(command, env)
  await call(first, "/api/users", { email: "ada@x.org", name: "Ada" })
  await call(first, "/api/users", { email: "slow@x.org", name: "Slow" })
  await awaitCondition("both mails are being sent", () => mail.received[1])
  first.process.signal("SIGTERM")
  await awaitCondition("the server has closed its port", async () => ((await accepts(first)) ? undefined : true))
  expect(first.process.isRunning()).toBe(true)
  mail.release()
  await expectClosed(first)

  const second = await workshop.serve(command, env)
  expect(await call(second, "/api/users?email=ada@x.org")).toEqual({ user: { name: "Ada" } })
  expect(await ask(workshop, second, "messages")).toBe(0)
  await whileRunning(second)
  second.process.signal("SIGTERM")
  await expectClosed(second)
  expect(mail.received).toEqual(["ada@x.org", "slow@x.org"])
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

/** Runs the application with a directory and with a cluster. `parts`: what `partsOf` must find. */
export const works = async (workshop: Workshop, command: ReadonlyArray<string>, parts: object = allParts) => {
  await livesThroughRestart(workshop, command, { DATA_DIR: newDirectory(workshop) }, async (server) => {
    expect(await partsOf(workshop, server)).toEqual(parts)
  })
  const cluster = workshop.spawn(["node_modules/.bin/reefkv", "start", "--port", "0"])
  const [, address = ""] = await cluster.waitForLine(/connect\("(.*?)"/)
  await livesThroughRestart(workshop, command, { REEFKV_PD: address })
  await cluster.stop()
}
