/** A stuck queue in a real browser, with the real server. */

import { afterAll, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import type { Browser, Page } from "playwright-core"
import { scaled } from "../../../packages/node/src/testing/deadlines.ts"
import { awaitCondition, type RealProcess, spawnProcess } from "../../../packages/node/src/testing/index.ts"
import { type Database, open, queue, unchecked } from "../../../packages/reefkv/src/index.ts"
import { dashboardFiles } from "../src/assets.ts"
import { chromiumPath, laptop, launch } from "./browser.ts"

/** Bun kills the browser when a test times out, and its default of 5 s is shorter than one wait. */
setDefaultTimeout(120_000)
const waitMs = 15_000

describe.skipIf(chromiumPath === undefined)("the page of a queue", () => {
  const directory = mkdtempSync(join(tmpdir(), "reefkv-page-"))
  const errors = []
  let db: Database
  let dashboard: RealProcess
  let browser: Browser
  let page: Page
  let url: string

  beforeAll(async () => {
    db = await open(directory, { onEvent: () => {} })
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
  const button = (name) => page.getByRole("button", { name, exact: true })
  const confirm = async (name, confirmation = name) => {
    await button(name).click()
    await page.getByRole("dialog").getByRole("button", { name: confirmation }).click()
  }
  const summary = () => page.getByRole("region", { name: "State of the queues" })

  test("a hung handler and a running job are shown, a delay is ended, and a backlog is purged", async () => {
    const payouts = db.in(queue("<i>payouts", { value: unchecked() }))
    const { promise, resolve } = Promise.withResolvers()
    for (const id of ["hangs", "second", "third"]) await payouts.send(id, { id, group: "<b>ada" })
    payouts.consume(() => promise, { groupConcurrency: 1, lease: "6s", timeout: "50ms", retry: "1h" })
    await awaitCondition("a handler hangs", async () => (await payouts.status()).hung)
    await emails().send("runs")
    emails().consume(() => promise)
    await awaitCondition("a job runs", async () => (await emails().counts()).running || undefined)
    await page.goto(`${url}#collections/emails?state=running`)
    await shows(new RegExp(`:${process.pid}$`))
    await page.goto(url)
    await summary().getByText("a handler hangs").waitFor()
    await summary().getByRole("link", { name: "<i>payouts" }).click()
    await shows("<b>ada")
    await link("Delayed 1").click()
    await link("hangs").click()
    await confirm("Run now")
    await link("Waiting 3").click()
    await button("Purge the waiting messages").click()
    await page.getByRole("dialog", { name: "Purge 3 waiting messages of <i>payouts?" }).waitFor()
    await button("Cancel").click()
    expect((await payouts.counts()).waiting).toBe(3)
    await confirm("Purge the waiting messages", "Purge")
    await link("Waiting 0").waitFor()
    resolve()
    expect(errors).toEqual([])
  })

  test("held groups are named as text, a blocking message is cancelled, and a group is purged", async () => {
    const hooks = db.in(queue("hooks", { value: unchecked() }))
    for (const group of ["<b>acme", "bob"])
      for (const n of [1, 2, 3]) await hooks.send(n, { group, id: `${group}-${n}` })
    const done = []
    const handle = ({ id, value }) => (value === 1 ? Promise.reject(new Error("<img src=x> 503")) : done.push(id))
    hooks.consume(handle, { keepOrder: true, retry: "1h" })
    await awaitCondition("both are held", async () => (await hooks.status()).heldGroupCount === 2 || undefined)
    await page.goto(url)
    await summary().getByText("2 groups are held").waitFor()
    await summary().getByRole("link", { name: "hooks" }).click()
    const row = (text) => page.getByRole("region", { name: "Held groups" }).getByRole("row").filter({ hasText: text })
    await row("<b>acme-1").getByText("Error: <img src=x> 503").waitFor()
    await row("<b>acme").getByRole("button", { name: "Purge the group" }).click()
    const question = page.getByRole("dialog", { name: "Purge 3 messages of the group <b>acme in hooks?" })
    await question.getByRole("button", { name: "Purge" }).click()
    await shows("Held groups: 1")
    await confirm("Cancel the message", "Delete the message")
    await awaitCondition("the group continues", async () => done.length === 2 || undefined)
    expect([done, errors]).toEqual([["bob-2", "bob-3"], []])
  })
})
