/** The collections of Conduit. Ids of users and articles sort by time, so `reverse` lists the newest first. */
import { collection } from "reefkv"
import { z } from "zod"

export const text = (lengthMax: number) =>
  z
    .string()
    .max(lengthMax)
    .regex(/\S/, "can't be blank")
    .refine((given) => given.isWellFormed(), "must be valid Unicode")

export const User = z.object({
  id: z.string(),
  username: z.string().regex(/^[\p{L}\p{N}_][\p{L}\p{N}_. -]{0,59}$/u, "must be 1 to 60 letters, digits or _.-"),
  email: z.email().max(254),
  passwordHash: z.string(),
  bio: z.string().max(1_000).nullable(),
  image: z.string().max(2_000).nullable()
})
export type User = z.infer<typeof User>
export const users = collection("users", {
  key: [String],
  keyFields: ["id"],
  generate: "uuidv7",
  value: User,
  unique: [
    { on: "username", ignoreCase: true },
    { on: "email", ignoreCase: true }
  ]
})

/** Keys are the id of the follower and the id of the followed user. */
export const follows = collection("follows", { key: [String, String], value: z.literal(true) })

export const Article = z.object({
  id: z.string(),
  authorId: z.string(),
  slug: z.string(),
  title: text(200),
  description: text(1_000),
  body: text(100_000),
  tagList: z.array(text(50)).max(20),
  createdAt: z.date(),
  updatedAt: z.date()
})
export type Article = z.infer<typeof Article>
export const articles = collection("articles", {
  key: [String],
  keyFields: ["id"],
  generate: "uuidv7",
  value: Article,
  unique: ["slug"],
  index: ["authorId", "tagList[]"]
})

export const favorites = collection("favorites", {
  key: [String, String],
  keyFields: ["userId", "articleId"],
  value: z.object({ userId: z.string(), articleId: z.string() }),
  index: ["articleId"],
  references: [{ on: "articleId", to: articles }]
})

export const Comment = z.object({
  id: z.int(),
  articleId: z.string(),
  authorId: z.string(),
  body: text(10_000),
  createdAt: z.date()
})
export type Comment = z.infer<typeof Comment>
export const comments = collection("comments", {
  key: [Number],
  keyFields: ["id"],
  generate: "serial",
  value: Comment,
  index: ["articleId"],
  references: [{ on: "articleId", to: articles }]
})

/** The number of articles of each tag that is in use. */
export const tags = collection("tags", { key: [String], value: z.object({ uses: z.int() }), index: ["uses"] })

export const secrets = collection("secrets", { key: [String], value: z.string() })
