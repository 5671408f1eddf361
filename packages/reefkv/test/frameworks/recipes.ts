/**
 * The applications of docs/guide/frameworks.md in release 0.12, and what each of them must do. Programs that were
 * written from that page must keep working. Today's page is tested with application.ts.
 */
import { expect } from "bun:test"
import { readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { awaitCondition } from "@reefkv/process/testing"
import { run } from "../installable.ts"
import { accepts, allParts, ask, expectClosed, makeMailServer, newDirectory, partsOf, probeRoute } from "./checks.ts"
import { filesIn } from "./guide.ts"
import { call, type Files, type Server, type Workshop } from "./Workshop.ts"

export const filesOf = (chapter: string): Files =>
  filesIn(run(["git", "show", "644d2310:docs/guide/frameworks.md"], import.meta.dir), chapter)

/** The files of a chapter, the shared module at `database`, and beside it `mail.ts` and `probe.js`. */
const recipe = (chapter: string, database: string): Files => ({
  ...filesOf(chapter),
  [database]: filesOf("The database")["database.ts"],
  [join(dirname(database), "mail.ts")]:
    'export const sendMail = (email: string) => fetch(process.env.MAIL_URL ?? "", { method: "POST", body: email })',
  [join(dirname(database), "probe.js")]: readFileSync(join(import.meta.dir, "probe.js"), "utf8")
})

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

/** Without `serverExternalPackages`, a route has another copy of the package than the one that opened the database. */
export const partsOfCopies = { ...allParts, sql: expect.stringContaining('serverExternalPackages: ["reefkv"]') }
