import { afterAll, expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { open } from "reefkv"
import { secretOf, tokenFor } from "../conduit/credentials.ts"
import { conduit } from "../conduit/main.ts"
import { comments, favorites, follows, users } from "../conduit/schema.ts"
import { startServer } from "./program.ts"

const db = await open()
const app = await conduit(db)
afterAll(() => db.close())

/** A client with this token. It returns the body of an answer together with its status. */
const clientWith =
  (token?: string, send = app.request, url = "") =>
  async (route: string, body?: unknown) => {
    const [method, path] = route.split(" ")
    const headers = token === undefined ? {} : { authorization: `Token ${token}` }
    const response = await send(`${url}/api${path}`, { method, headers, body: JSON.stringify(body) })
    return { status: response.status, ...(response.status === 204 ? {} : await response.json()) }
  }
const guest = clientWith()
const accountOf = (username: string) => ({ username, email: `${username}@example.org`, password: "analytical" })

/** Leaves out the slow hash of a password. */
const member = async (username: string) => {
  const { email } = accountOf(username)
  const { id } = await db.in(users).create({ username, email, passwordHash: "", bio: null, image: null })
  return Object.assign(clientWith(await tokenFor(id, await secretOf(db))), { id })
}
const publish = async (author, title: string, tagList?: Array<string>) => {
  const { article } = await author("POST /articles", { article: { title, description: "d", body: "b", tagList } })
  return `/articles/${article.slug}`
}
const titles = async (reader, path: string) => {
  const { articles, articlesCount } = await reader(`GET ${path}`)
  return `${articles.map(({ title }) => title)} of ${articlesCount}`
}

test("conduit: a user signs up once, changes the account, and signs in with the new password", async () => {
  const signups = await Promise.all(
    ["ada", "ADA"].map((username, i) => guest("POST /users", { user: { ...accountOf(`ada${i}`), username } }))
  )
  const [created, refused] = signups.sort((a, b) => a.status - b.status)
  expect(created.status).toBe(201)
  expect(refused).toEqual({ status: 422, errors: { username: ["has already been taken"] } })
  const ada = clientWith(created.user.token)
  await ada("PUT /user", { user: { email: "Ada@example.org", bio: "counts", password: "difference" } })
  expect((await ada("GET /user")).user).toMatchObject({ email: "Ada@example.org", bio: "counts", image: null })
  const login = (email: string, password: string) => guest("POST /users/login", { user: { email, password } })
  expect((await login("ada@example.org", "difference")).user.bio).toBe("counts")
  expect((await login("ada@example.org", "analytical")).status).toBe(401)
  expect((await login("unknown@example.org", "analytical")).status).toBe(401)
  expect(JSON.stringify(await db.in(users).list().values())).not.toContain("difference")
})

test("conduit: lists filter and page, and the feed has the followed authors", async () => {
  const [bob, cy, dee] = [await member("bob"), await member("cy"), await member("dee")]
  const paths = [await publish(bob, "a", ["tea"]), await publish(cy, "b", ["tea", "cup"]), await publish(bob, "c")]
  for (const path of paths.slice(1)) await dee(`POST ${path}/favorite`)
  for (const [query, expected] of Object.entries({
    "": "c,b,a of 3",
    "limit=1&offset=1": "b of 3",
    "author=BOB": "c,a of 2",
    "author=unknown": " of 0",
    "tag=tea&limit=1": "b of 2",
    "tag=tea&author=bob": "a of 1",
    "favorited=dee&offset=1": "b of 2",
    "favorited=dee&tag=tea": "b of 1",
    "favorited=dee&author=bob": "c of 1"
  })) {
    expect(await titles(guest, `/articles?${query}`), query).toBe(expected)
  }
  expect((await guest("GET /tags")).tags).toEqual(["tea", "cup"])

  expect(await titles(dee, "/articles/feed")).toBe(" of 0")
  for (const name of ["bob", "cy"]) await dee(`POST /profiles/${name}/follow`)
  expect(await titles(dee, "/articles/feed?limit=2")).toBe("c,b of 3")
  expect((await dee("GET /profiles/cy")).profile).toEqual({ username: "cy", bio: null, image: null, following: true })
  expect((await dee("DELETE /profiles/cy/follow")).profile.following).toBe(false)
  expect(await titles(dee, "/articles/feed")).toBe("c,a of 2")

  await db.in(follows).load(Array.from({ length: 999 }, (_, i) => [[dee.id, `user ${i}`], true]))
  expect((await dee("POST /profiles/cy/follow")).errors.body).toEqual(["you can follow 1000 users at most"])
  expect(await titles(dee, "/articles/feed")).toBe("c,a of 2")
})

test("conduit: only authors change their articles and comments", async () => {
  const [eve, fay] = [await member("eve"), await member("fay")]
  const first = await publish(eve, "First try", ["old"])
  const change = { article: { title: "Second try", tagList: ["new", "new"] } }
  expect((await fay(`PUT ${first}`, change)).status).toBe(403)
  const { article } = await eve(`PUT ${first}`, change)
  expect(article).toMatchObject({ body: "b", tagList: ["new"] })
  expect(article.slug).toStartWith("second-try-")
  expect((await guest(`GET ${first}`)).status).toBe(404)
  const path = `/articles/${article.slug}`
  expect((await guest(`GET ${path}`)).article).toEqual(article)
  expect((await guest("GET /tags")).tags.filter((tag) => ["old", "new"].includes(tag))).toEqual(["new"])

  await fay(`POST ${path}/favorite`)
  expect((await fay(`POST ${path}/favorite`)).article).toMatchObject({ favorited: true, favoritesCount: 1 })
  expect((await fay(`DELETE ${path}/favorite`)).article).toMatchObject({ favorited: false, favoritesCount: 0 })

  const { comment } = await fay(`POST ${path}/comments`, { comment: { body: "Better" } })
  expect((await guest(`GET ${path}/comments`)).comments).toEqual([comment])
  expect((await eve(`DELETE ${path}/comments/${comment.id}`)).status).toBe(403)
  expect((await fay(`DELETE ${path}/comments/${comment.id}`)).status).toBe(204)
  expect((await fay(`DELETE ${path}/comments/${comment.id}`)).status).toBe(404)
  expect((await fay(`DELETE ${path}`)).status).toBe(403)
  expect((await eve(`DELETE ${path}`)).status).toBe(204)
})

test("conduit: articles that are deleted during other requests leave nothing behind", async () => {
  const [gus, hal] = [await member("gus"), await member("hal")]
  const state = async () => [
    await db.in(comments).count(),
    await db.in(favorites).count(),
    await guest("GET /tags"),
    await guest("GET /articles")
  ]
  const before = await state()
  const paths = await Promise.all(Array.from({ length: 8 }, () => publish(gus, "Same title", ["brief", "gone"])))
  const answers = await Promise.all(
    paths.flatMap((path) => [
      hal(`POST ${path}/comments`, { comment: { body: "Wait" } }),
      gus(`DELETE ${path}`),
      hal(`POST ${path}/favorite`),
      gus(`PUT ${path}`, { article: { tagList: ["late"] } }),
      gus(`DELETE ${path}`)
    ])
  )
  expect(answers.filter(({ status }) => ![200, 204, 404].includes(status))).toEqual([])
  expect(answers.filter(({ status }) => status === 204)).toHaveLength(paths.length)
  expect(await state()).toEqual(before)
})

test("conduit: bad input gets an error that names the cause", async () => {
  const ida = await member("ida")
  const refusal = async (answer) => {
    const { status, errors } = await answer
    return `${status} ${Object.keys(errors)}`
  }
  const user = { username: "", email: "ida", password: "short" }
  expect(await refusal(guest("POST /users", { user }))).toBe("422 username,email,password")
  expect(await refusal(guest("POST /users"))).toBe("422 body")
  expect(await refusal(guest("GET /articles?limit=many&offset=-1"))).toBe("422 limit,offset")
  const article = { title: " ", description: "d", body: "b", tagList: ["\ud800"] }
  expect(await refusal(ida("POST /articles", { article }))).toBe("422 title,tagList")
  expect(await refusal(ida("POST /articles", "x".repeat(1_000_000)))).toBe("413 body")
  for (const path of ["/profiles", "/articles", "/unknown"]) {
    expect(await refusal(guest(`GET ${path}/${"x".repeat(2_900)}`))).toBe("404 body")
    expect(await refusal(guest(`GET ${path}/${"x".repeat(5_000)}`))).toBe("414 body")
  }
  expect(await refusal(guest("GET /articles/feed"))).toBe("401 body")
  expect(await refusal(clientWith(await tokenFor(ida.id, "another secret"))("GET /user"))).toBe("401 body")
})

test("conduit: a token outlives a restart of the server", async () => {
  const directory = mkdtempSync(join(tmpdir(), "reefkv-conduit-"))
  let server = await startServer("conduit/main.ts", [directory])
  try {
    const { user } = await clientWith(undefined, fetch, server.url)("POST /users", { user: accountOf("joe") })
    expect(await server.stop()).toBe(0)
    server = await startServer("conduit/main.ts", [directory])
    expect((await clientWith(user.token, fetch, server.url)("GET /user")).user.username).toBe("joe")
  } finally {
    await server.stop("SIGKILL")
    rmSync(directory, { recursive: true })
  }
}, 120_000)
