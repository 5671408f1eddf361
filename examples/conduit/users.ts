/** The routes of accounts, profiles and followers. */
import { Hono } from "hono"
import type { Database, DatabaseSnapshot } from "reefkv"
import { z } from "zod"
import { hashOf, isPassword, tokenFor } from "./credentials.ts"
import { bodyOf, type Env, refuse, signedIn } from "./http.ts"
import { follows, text, User, users } from "./schema.ts"

/** The database, a snapshot or a transaction. */
export type Reader = Pick<DatabaseSnapshot, "in">

/** Bounds the cost of the feed, which searches for the articles of each followed user. */
const followsMax = 1_000

const password = z.string().min(8).max(200)
const Login = z.object({ user: z.object({ email: text(254), password: z.string() }) })
const Signup = z.object({ user: User.pick({ username: true, email: true }).extend({ password }) })
const Change = z.object({ user: User.omit({ id: true, passwordHash: true }).extend({ password }).exactPartial() })

export const profileOf = async (q: Reader, id: string, viewer: User | undefined) => {
  const { username, bio, image } = (await q.in(users).get(id)) ?? refuse(404, "no such user")
  const following = viewer !== undefined && (await q.in(follows).get(viewer.id, id)) === true
  return { username, bio, image, following }
}

export const userIdOf = async (q: Reader, username: string): Promise<string | undefined> =>
  (await q.in(users).getBy("username", username))?.[1].id

export const userRoutes = (db: Database, secret: string) => {
  const accountOf = async ({ id, email, username, bio, image }: User) => ({
    user: { email, username, bio, image, token: await tokenFor(id, secret) }
  })
  return new Hono<Env>()
    .post("/users", async (c) => {
      const { password, ...names } = (await bodyOf(c, Signup)).user
      const user = await db.in(users).create({ ...names, passwordHash: await hashOf(password), bio: null, image: null })
      return c.json(await accountOf(user), 201)
    })
    .post("/users/login", async (c) => {
      const { email, password } = (await bodyOf(c, Login)).user
      const user = (await db.in(users).getBy("email", email))?.[1]
      const isKnown = user !== undefined && (await isPassword(password, user.passwordHash))
      return isKnown ? c.json(await accountOf(user)) : refuse(401, "the email or the password is wrong")
    })
    .get("/user", async (c) => c.json(await accountOf(signedIn(c))))
    .put("/user", async (c) => {
      const { id } = signedIn(c)
      const { password, ...fields } = (await bodyOf(c, Change)).user
      const user = await db
        .in(users)
        .patch([id], password ? { ...fields, passwordHash: await hashOf(password) } : fields)
      return c.json(await accountOf(user ?? refuse(404, "no such user")))
    })
    .get("/profiles/:username", async (c) => {
      const q = db.snapshot()
      const id = (await userIdOf(q, c.req.param("username"))) ?? refuse(404, "no such user")
      return c.json({ profile: await profileOf(q, id, c.var.viewer) })
    })
    .on(["POST", "DELETE"], "/profiles/:username/follow", async (c) => {
      const viewer = signedIn(c)
      const profile = await db.transaction(async (tx) => {
        const id = (await userIdOf(tx, c.req.param("username"))) ?? refuse(404, "no such user")
        if (c.req.method === "POST") await tx.in(follows).put([viewer.id, id], true)
        else await tx.in(follows).delete(viewer.id, id)
        const count = await tx.in(follows).count({ prefix: [viewer.id] })
        return count > followsMax
          ? refuse(422, `you can follow ${followsMax} users at most`)
          : profileOf(tx, id, viewer)
      })
      return c.json({ profile })
    })
}
