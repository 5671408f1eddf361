/**
 * The back end of Conduit, the blog site that RealWorld specifies: https://github.com/gothinkster/realworld.
 *
 *    bun run conduit          in memory, on http://localhost:3002/api; PORT chooses another port
 *    bun run conduit data     in files
 *
 *    curl --json '{"user":{"username":"ada","email":"ada@example.org","password":"analytical"}}' localhost:3002/api/users
 */
import { serve } from "@hono/node-server"
import { Hono } from "hono"
import { bodyLimit } from "hono/body-limit"
import { cors } from "hono/cors"
import { type Database, open } from "reefkv"
import { articleRoutes } from "./articles.ts"
import { commentRoutes } from "./comments.ts"
import { secretOf, userIdIn } from "./credentials.ts"
import { answerError, type Env, refuse } from "./http.ts"
import { users } from "./schema.ts"
import { userRoutes } from "./users.ts"

const bodyBytesMax = 1_000_000
/** Slugs and names from the URL are searched in indexes, whose keys are limited to 4 KiB. */
const urlLengthMax = 3_000

export const conduit = async (db: Database) => {
  const secret = await secretOf(db)
  return new Hono<Env>()
    .use(cors())
    .use(bodyLimit({ maxSize: bodyBytesMax, onError: () => refuse(413, `send ${bodyBytesMax} bytes at most`) }))
    .use(async (c, next) => {
      if (c.req.url.length > urlLengthMax) refuse(414, `a URL can have ${urlLengthMax} characters at most`)
      const authorization = c.req.header("authorization")
      if (authorization) c.set("viewer", await db.in(users).get(await userIdIn(authorization, secret)))
      await next()
    })
    .route("/api", userRoutes(db, secret))
    .route("/api", articleRoutes(db))
    .route("/api", commentRoutes(db))
    .notFound((c) => c.json({ errors: { body: ["no such route"] } }, 404))
    .onError(answerError)
}

if (import.meta.main) {
  const db = await open(process.argv[2] ?? ":memory:")
  const { fetch } = await conduit(db)
  const server = serve({ fetch, hostname: "127.0.0.1", port: Number(process.env["PORT"] ?? 3002) }, ({ port }) => {
    console.log(`Conduit is open: http://localhost:${port}/api/articles`)
  })
  for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => server.close(() => db.close()))
}
