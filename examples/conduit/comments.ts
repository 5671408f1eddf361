/** The routes of comments. */
import { Hono } from "hono"
import type { Database } from "reefkv"
import { z } from "zod"
import { articleAt } from "./articles.ts"
import { bodyOf, type Env, refuse, signedIn } from "./http.ts"
import { Comment, comments, type User } from "./schema.ts"
import { profileOf, type Reader } from "./users.ts"

const Draft = z.object({ comment: Comment.pick({ body: true }) })

const viewOf = async (q: Reader, { id, authorId, body, createdAt }: Comment, viewer: User | undefined) => ({
  id,
  body,
  createdAt,
  updatedAt: createdAt,
  author: await profileOf(q, authorId, viewer)
})

export const commentRoutes = (db: Database) =>
  new Hono<Env>()
    .get("/articles/:slug/comments", async (c) => {
      const q = db.snapshot()
      const { id } = await articleAt(q, c.req.param("slug"))
      const found = await q.in(comments).find({ articleId: id }).values()
      return c.json({ comments: await Promise.all(found.map((comment) => viewOf(q, comment, c.var.viewer))) })
    })
    .post("/articles/:slug/comments", async (c) => {
      const viewer = signedIn(c)
      const { body } = (await bodyOf(c, Draft)).comment
      const { id: articleId } = await articleAt(db, c.req.param("slug"))
      const comment = await db.in(comments).create({ articleId, authorId: viewer.id, body, createdAt: new Date() })
      return c.json({ comment: await viewOf(db.snapshot(), comment, viewer) })
    })
    .delete("/articles/:slug/comments/:id{[0-9]+}", async (c) => {
      const viewer = signedIn(c)
      await db.transaction(async (tx) => {
        const article = await articleAt(tx, c.req.param("slug"))
        const comment = await tx.in(comments).get(Number(c.req.param("id")))
        if (comment?.articleId !== article.id) return refuse(404, "no such comment")
        if (comment.authorId !== viewer.id) return refuse(403, "only the author can delete a comment")
        await tx.in(comments).delete(comment.id)
      })
      return c.body(null, 204)
    })
