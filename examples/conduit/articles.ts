/** The routes of articles, favorites and tags. */
import { randomBytes } from "node:crypto"
import { Hono } from "hono"
import type { Database, DatabaseSnapshot, DatabaseTransaction, List } from "reefkv"
import { z } from "zod"
import { bodyOf, type Env, refuse, signedIn } from "./http.ts"
import { Article, articles, comments, favorites, follows, tags, type User } from "./schema.ts"
import { profileOf, type Reader, userIdOf } from "./users.ts"

const pageRowsMax = 100
const articleCount = ["articles"]
const newestFirst = [{ on: "id", reverse: true }] as const

const tagList = Article.shape.tagList.transform((names) => [...new Set(names)].sort())
const Fields = Article.pick({ title: true, description: true, body: true })
const Draft = z.object({ article: Fields.extend({ tagList: tagList.default([]) }) })
const Change = z.object({ article: Fields.extend({ tagList }).exactPartial() })
const Paging = z.object({
  limit: z.coerce.number().int().min(1).max(pageRowsMax).default(20),
  offset: z.coerce.number().int().min(0).default(0)
})
const name = z.string().max(100).optional()
const Search = Paging.extend({ tag: name, author: name, favorited: name })

/** The random end lets articles share a title. */
const slugOf = (title: string): string =>
  [...(title.toLowerCase().match(/[\p{L}\p{N}]+/gu) ?? []), randomBytes(5).toString("hex")].join("-")

export const articleAt = async (q: Reader, slug: string): Promise<Article> =>
  (await q.in(articles).getBy("slug", slug))?.[1] ?? refuse(404, "no such article")

const ownArticleAt = async (q: Reader, slug: string, viewer: User): Promise<Article> => {
  const article = await articleAt(q, slug)
  return article.authorId === viewer.id ? article : refuse(403, "only the author can change an article")
}

const viewOf = async <A extends Omit<Article, "body">>(q: Reader, article: A, viewer: User | undefined) => {
  const { id, authorId, ...shown } = article
  return {
    ...shown,
    author: await profileOf(q, authorId, viewer),
    favorited: viewer !== undefined && (await q.in(favorites).get(viewer.id, id)) !== undefined,
    favoritesCount: await q.in(favorites).find({ articleId: id }).count()
  }
}

type Found = { rows: ReadonlyArray<Article>; total: number }

const listOf = async (q: Reader, { rows, total }: Found, viewer: User | undefined) => ({
  articles: await Promise.all(rows.map(({ body: _, ...article }) => viewOf(q, article, viewer))),
  articlesCount: total
})

const pageOf = async (list: List<unknown, Article>): Promise<Found> => {
  const { rows, total } = await list.page({ total: true })
  return { rows: rows.map(([, article]) => article), total }
}

const search = async (q: DatabaseSnapshot, query: z.infer<typeof Search>): Promise<Found> => {
  const { tag, author, favorited, ...paging } = query
  const newest = { ...paging, reverse: true }
  const authorId = author && (await userIdOf(q, author))
  const fanId = favorited && (await userIdOf(q, favorited))
  if ((author && !authorId) || (favorited && !fanId)) return { rows: [], total: 0 }

  if (fanId && !authorId && !tag) {
    const liked = q.in(favorites).list({ ...newest, prefix: [fanId] })
    const { rows, total } = await liked.page({ total: true })
    const found = await q.in(articles).getMany(rows.map(([, { articleId }]) => [articleId]))
    return { rows: found.filter((article) => article !== undefined), total }
  }
  // The front page has a counter, because `page` would count the keys of all articles.
  if (!authorId && !tag)
    return { rows: await q.in(articles).list(newest).values(), total: Number(await q.total(articleCount)) }

  const liked = fanId ? await q.in(favorites).find({ userId: fanId }).values() : undefined
  const ids = liked?.map(({ articleId }) => articleId)
  const optional = { id: ids, authorId: authorId || undefined, "tagList[]": tag || undefined }
  return pageOf(q.in(articles).find({}, { ...paging, optional, sort: newestFirst }))
}

const countTags = async (tx: DatabaseTransaction, names: ReadonlyArray<string>, step: 1 | -1): Promise<void> => {
  for (const name of names) {
    const { uses } = await tx.in(tags).upsert([name], (old) => ({ uses: (old?.uses ?? 0) + step }))
    if (uses === 0) await tx.in(tags).delete(name)
  }
}

export const articleRoutes = (db: Database) =>
  new Hono<Env>()
    .get("/articles", async (c) => {
      const q = db.snapshot()
      return c.json(await listOf(q, await search(q, Search.parse(c.req.query())), c.var.viewer))
    })
    .get("/articles/feed", async (c) => {
      const viewer = signedIn(c)
      const q = db.snapshot()
      const followed = await q
        .in(follows)
        .list({ prefix: [viewer.id] })
        .keys()
      const authorIds = followed.map(([, id]) => id)
      const paging = Paging.parse(c.req.query())
      const feed = q.in(articles).find({}, { ...paging, anyOf: { authorId: authorIds }, sort: newestFirst })
      return c.json(await listOf(q, await pageOf(feed), viewer))
    })
    .get("/articles/:slug", async (c) => {
      const q = db.snapshot()
      return c.json({ article: await viewOf(q, await articleAt(q, c.req.param("slug")), c.var.viewer) })
    })
    .post("/articles", async (c) => {
      const viewer = signedIn(c)
      const draft = (await bodyOf(c, Draft)).article
      const article = await db.transaction(async (tx) => {
        const now = new Date()
        const fields = { ...draft, authorId: viewer.id, slug: slugOf(draft.title), createdAt: now, updatedAt: now }
        await tx.add(articleCount, 1n)
        await countTags(tx, draft.tagList, 1)
        return viewOf(tx, await tx.in(articles).create(fields), viewer)
      })
      return c.json({ article }, 201)
    })
    .put("/articles/:slug", async (c) => {
      const viewer = signedIn(c)
      const change = (await bodyOf(c, Change)).article
      const article = await db.transaction(async (tx) => {
        const old = await ownArticleAt(tx, c.req.param("slug"), viewer)
        const slug = change.title && change.title !== old.title ? slugOf(change.title) : old.slug
        const fields = { ...change, slug, updatedAt: new Date() }
        await tx.in(articles).patch([old.id], fields)
        if (change.tagList) {
          await countTags(tx, change.tagList, 1)
          await countTags(tx, old.tagList, -1)
        }
        return viewOf(tx, { ...old, ...fields }, viewer)
      })
      return c.json({ article })
    })
    .delete("/articles/:slug", async (c) => {
      await db.transaction(async (tx) => {
        const { id, tagList } = await ownArticleAt(tx, c.req.param("slug"), signedIn(c))
        await tx.add(articleCount, -1n)
        await countTags(tx, tagList, -1)
        await tx.in(comments).find({ articleId: id }).delete()
        await tx.in(favorites).find({ articleId: id }).delete()
        await tx.in(articles).delete(id)
      })
      return c.body(null, 204)
    })
    .on(["POST", "DELETE"], "/articles/:slug/favorite", async (c) => {
      const viewer = signedIn(c)
      const article = await articleAt(db, c.req.param("slug"))
      const favorite = { userId: viewer.id, articleId: article.id }
      if (c.req.method === "POST") await db.in(favorites).put([viewer.id, article.id], favorite)
      else await db.in(favorites).delete(viewer.id, article.id)
      return c.json({ article: await viewOf(db.snapshot(), article, viewer) })
    })
    .get("/tags", async (c) => {
      const mostUsed = db.in(tags).find({}, { sort: [{ on: "uses", reverse: true }], limit: pageRowsMax })
      const popular = await mostUsed.keys()
      return c.json({ tags: popular.flat() })
    })
