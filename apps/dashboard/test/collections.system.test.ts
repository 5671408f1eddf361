/** The page of collections in a real browser, with the real server and a database that a program has filled. */

import { afterAll, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import type { Browser, Page } from "playwright-core"
import { scaled } from "../../../packages/node/src/testing/deadlines.ts"
import { awaitCondition, type RealProcess, spawnProcess } from "../../../packages/node/src/testing/index.ts"
import { collection, type Database, open, queue, unchecked } from "../../../packages/reefkv/src/index.ts"
import { dashboardFiles } from "../src/assets.ts"
import { chromiumPath, laptop, launch, phone } from "./browser.ts"

/** Bun kills the browser when a test times out, and its default of 5 s is shorter than one wait. */
setDefaultTimeout(120_000)
const waitMs = 15_000
const oddName = "a/b?c#d %<i>"

const fillShop = async (db) => {
  const orders = collection("orders", { key: [String, Number], value: unchecked(), index: [["state", "total"]] })
  const order = (at) => ({ state: at % 2 ? "paid" : "new", total: at % 10, note: "<b>bold</b> ".repeat(40) })
  await db.in(orders).putMany(Array.from({ length: 120 }, (_, at) => [["ada", at], order(at)]))
  await db.in(collection(oddName, { key: [String], value: unchecked() })).put(["&id=#?"], "x".repeat(300_000))
  const emails = db.in(queue("emails", { value: unchecked() }))
  const id = await emails.send({ to: "ada" })
  const { promise, resolve } = Promise.withResolvers()
  const fail = () => {
    resolve()
    throw new Error("no mailbox <ada>", { cause: new Error("<img src=x> is closed") })
  }
  const consumer = emails.consume(fail, { attempts: 1 })
  await promise
  await consumer.stop()
  return id
}

describe.skipIf(chromiumPath === undefined)("the page of collections", () => {
  const directory = mkdtempSync(join(tmpdir(), "reefkv-page-"))
  const errors = []
  let db: Database
  let dashboard: RealProcess
  let browser: Browser
  let page: Page
  let url: string
  let letterId: string

  beforeAll(async () => {
    db = await open(directory, { onEvent: () => {} })
    letterId = await fillShop(db)
    const main = join(import.meta.dir, "../../../packages/reefkv/src/cli/reefkv.ts")
    dashboard = spawnProcess({ name: "reefkv", main, args: ["dashboard", directory] })
    ;[url] = await dashboard.waitForLine(/http:\S+/)
    browser = await launch()
    page = await browser.newPage({ viewport: laptop })
    page.setDefaultTimeout(scaled(waitMs))
    page.on("pageerror", (error) => errors.push(error.message))
    // The command has the files of the page only in a built package.
    const files = await dashboardFiles()
    await page.route(/\/dashboard\/[^/]+$/, (route) => {
      const { body, type } = files.get(route.request().url().split("/").at(-1)) ?? files.get("index.html")
      return route.fulfill({ body: Buffer.from(body), contentType: type })
    })
  })
  afterAll(async () => {
    await browser?.close()
    await dashboard?.stop()
    await db?.close()
    rmSync(directory, { recursive: true })
  })

  const emails = () => db.in(queue("emails", { value: unchecked() }))
  const link = (name) => page.getByRole("link", { name, exact: typeof name === "string" })
  const shows = (text) => page.locator("main").getByText(text).first().waitFor()

  test("a search, its pages and a row can be reloaded and gone back from", async () => {
    await page.goto(url)
    await link(/^orders/).click()
    await page.getByRole("combobox").selectOption({ label: "By state, total" })
    await page.getByRole("textbox", { name: "state" }).fill("paid")
    await page.keyboard.press("Enter")
    await link('["ada", 0]').waitFor({ state: "detached" })
    await link("Next").click()
    await page.reload()
    await link('["ada", 119]').click()
    await page.reload()
    await shows('note: "<b>bold</b>')
    await link('state, total "paid", 9').click()
    await link('["ada", 9]').waitFor()
    expect(await page.locator("tbody tr").count()).toBe(12)
    await page.goBack()
    await page.goBack()
    await link("Previous").click()
    await link('["ada", 1]').waitFor()
    expect(await page.getByRole("textbox", { name: "state" }).inputValue()).toBe("paid")
    expect(errors).toEqual([])
  })

  test("names and keys with the signs of a URL lead to their row, which states its bound", async () => {
    await page.goto(url)
    await link(/^a\/b/).click()
    await link('["&id=#?"]').click()
    await shows("These are the first 200,000 characters")
  })

  test("references link a child and its parent to each other", async () => {
    const parent = collection("<i>teams", { key: [String, Number], value: unchecked() })
    const on = ["league", "teamId"]
    const players = collection("players", {
      key: [Number],
      value: unchecked(),
      index: [on, "coachId"],
      references: [
        { on, to: parent },
        { on: "coachId", to: "self" }
      ]
    })
    await db.in(players).put(1, { coachId: 1 })
    await page.goto(url)
    await page.reload()
    await link("players 1").click()
    const list = page.getByRole("region", { name: "References" })
    await shows("Refers to <i>teams by league, teamId")
    expect(await list.getByRole("link").count()).toBe(2)
    await list.getByRole("link", { name: "<i>teams" }).click()
    await shows("Referenced by players")
    await link(/^orders/).click()
    await list.waitFor({ state: "detached" })
  })

  const button = (name) => page.getByRole("button", { name, exact: true })
  const confirm = async (name, confirmation = name) => {
    await button(name).click()
    await page.getByRole("dialog").getByRole("button", { name: confirmation }).click()
  }
  const summary = () => page.getByRole("region", { name: "State of the queues" })

  test("the first page leads to a dead letter with its stack and causes", async () => {
    await page.goto(url)
    await page
      .getByRole("region", { name: "Queues", exact: true })
      .getByRole("link", { name: "emails 0 waiting, 1 dead" })
      .waitFor()
    await summary().getByRole("link", { name: "1 dead letter" }).click()
    await link("Dead letters 1").waitFor()
    await shows("<img src=x> is closed")
    await link(letterId).click()
    await shows(/no mailbox <ada>\s+at /)
    await shows(/<img src=x> is closed\s+at /)
    await shows("Failed")
    expect([await page.locator("main img").count(), (await emails().counts()).dead]).toEqual([0, 1])
  })

  test("without the key, the page says which address to open", async () => {
    await page.goto(url.replace(/\?.*/, ""))
    await shows("Open the address that `reefkv dashboard` has printed")
    expect(await page.getByText("emails").count()).toBe(0)
  })

  test("nonsense in the address gets a message, and every view fits on a phone", async () => {
    await page.setViewportSize(phone)
    const views = {
      "%zz": 'There is no collection or queue "%zz"',
      "orders/rows": 'where "row" or "message" belongs',
      "orders/row": "The parameter id is missing",
      "orders?after=zz": "After must be",
      "orders?find=ada,x": 'part 2 cannot be "x"',
      "emails?state=gone": "State must be one of",
      "emails/message?id=1-1": "There is no message",
      "orders?find=ada": '["ada", 3]',
      "orders/row?id=ada,3": "total: 3",
      "emails?state=dead": "no mailbox"
    }
    for (const [path, text] of Object.entries(views)) {
      await page.goto(`${url}#collections/${path}`)
      await shows(text)
      expect([path, await page.evaluate(() => document.documentElement.scrollWidth > innerWidth)]).toEqual([
        path,
        false
      ])
    }
    expect(errors).toEqual([])
  })

  test("a queue is paused and resumed, and its dead letters are resent and discarded", async () => {
    const name = "<i>faxes</i> #1"
    const faxes = db.in(queue(name, { value: unchecked() }))
    const failAll = async (count) => {
      const consumer = faxes.consume(() => Promise.reject(new Error("busy")), { attempts: 1 })
      await awaitCondition("all have failed", async () => ((await faxes.counts()).dead === count ? true : undefined))
      await consumer.stop()
    }
    for (const id of ["a", "b", "c", "d"]) await faxes.send(id, { id })
    await failAll(4)
    await page.goto(url)
    await summary().getByRole("link", { name: "4 dead letters" }).click()
    await confirm("Pause the queue", "Pause")
    await shows("This queue is paused")
    await link("a").click()
    await confirm("Discard")
    await link("Dead letters 3").waitFor()
    await link("b").click()
    await confirm("Resend")
    await link("Waiting 1").waitFor()
    await confirm("Resend all")
    await shows(`Resent 2 dead letters of "${name}"`)
    expect(await faxes.status()).toMatchObject({ waiting: 3, dead: 0, paused: true })
    await link("ReefKV").click()
    await summary()
      .getByText(/paused, the oldest message has waited \d+ s/)
      .waitFor()
    expect(await page.evaluate(() => document.documentElement.scrollWidth > innerWidth)).toBe(false)
    await summary().getByRole("link", { name }).click()
    await confirm("Resume the queue", "Resume")
    await button("Pause the queue").waitFor()
    await failAll(3)
    await link(/^Dead letters/).click()
    await confirm("Discard all")
    await link("Dead letters 0").waitFor()
    expect([await faxes.counts(), errors]).toEqual([{ waiting: 0, delayed: 0, running: 0, dead: 0 }, []])
  })

  test("an unfinished backfill is shown with its progress", async () => {
    const visits = (migrations = []) =>
      collection("visits", { key: [Number], value: unchecked(), index: ["at", ["at", "page"]], migrations })
    await db.in(visits()).load(Array.from({ length: 500 }, (_, at) => [at, { at, page: "/" }]))
    const other = await open(directory, { onEvent: () => {} })
    const stopped = Promise.withResolvers()
    const up = (row) => {
      if (row.at === 300) stopped.resolve(other.close())
      return row
    }
    await other.in(visits([up])).put(500, { at: 500, page: "/" })
    await stopped.promise
    await page.setViewportSize(laptop)
    await page.goto(url)
    await link(/^visits 501, filling/).click()
    await shows(/Filling the indexes on at, \(at, page\): \d{3} of 501 rows visited/)
    await db.indexed(visits([(row) => row]))
    await page.getByRole("button", { name: "Refresh" }).click()
    await link("visits 501").waitFor()
    expect(await page.locator("main").getByText("Filling").count()).toBe(0)
  })
})
