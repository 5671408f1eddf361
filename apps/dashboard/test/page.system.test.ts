/** The page in a real browser, against the played cluster. */

import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test"
import type { Browser, Locator, Page } from "playwright-core"
import { scaled } from "../../../packages/node/src/testing/deadlines.ts"
import { huntTest } from "../../../scripts/sample.ts"
import { chromiumPath, laptop, launch, phone, visit } from "./browser.ts"
import { type Scenario, worldOf } from "./fake/scenarios.ts"
import { type Served, serve } from "./fake/serve.ts"
import { removeNewBuiltIns } from "./olderBrowser.ts"

/** Bun kills the browser when a test times out, and its default of 5 s is shorter than one wait. */
setDefaultTimeout(120_000)
const WAIT_MS = 15_000
const title = chromiumPath === undefined ? "the page (skipped: no Chromium on PATH)" : "the page"

describe.skipIf(chromiumPath === undefined)(title, () => {
  let browser: Browser
  let page: Page
  let served: Served
  /** What the browser's console says during a test: errors, and what the server's policy has blocked. */
  let complaints: Array<string> = []

  beforeAll(async () => {
    browser = await launch()
    page = await browser.newPage({ viewport: laptop, reducedMotion: "reduce" })
    await page.addInitScript(removeNewBuiltIns)
    // Below the time limit of a test, so that a failure names the element that was waited for.
    page.setDefaultTimeout(scaled(WAIT_MS))
    page.on("console", (message) => {
      if (["error", "warning"].includes(message.type())) complaints.push(message.text())
    })
    page.on("pageerror", (error) => complaints.push(error.message))
  })
  afterAll(() => browser.close())
  afterEach(async () => {
    await page.goto("about:blank")
    await served.stop()
  })

  const start = async (scenario: Scenario, hash = "") => {
    const world = worldOf(scenario)
    served = serve(world)
    complaints = []
    await visit(page, served, hash)
    return world
  }
  /** Waits until the element says this; a test that waits in vain fails at its time limit. */
  const says = (element: Locator, text: string | RegExp): Promise<void> =>
    element.filter({ hasText: text }).first().waitFor()
  const heading = (name: string): Locator => page.getByRole("heading", { name, exact: true })

  test("the first page has the queues in trouble first, and folds the others", async () => {
    const queue = (name, count = 0, oldestWaitingMs = 0) => ({
      name,
      paused: false,
      oldestWaitingMs,
      dead: { count, hasMore: count === 100 }
    })
    const json = [queue("a"), queue("b", 1), queue("c", 0, 1_320_000), queue("d", 100, 90_000), queue("e", 2)]
    await page.route("**/api/queues", (route) => route.fulfill({ json }), { times: 1 })
    await start("small")
    const summary = page.getByRole("region", { name: "State of the queues" })
    await says(summary, "2 more queues, 1 with dead letters")
    expect(await summary.locator("> ul > li").allTextContents()).toEqual([
      "dmore than 100 dead lettersthe oldest message has waited 90 s",
      "cno dead lettersthe oldest message has waited 22 min",
      "e2 dead lettersno message waits"
    ])
  })

  test("the first line says that all is well only while the queues are well", async () => {
    const one = { count: 1, hasMore: false, isPartial: false }
    const well = { name: "mails", paused: false, oldestWaitingMs: 0, dead: { ...one, count: 0 } }
    const held = { heldGroupCount: one, heldGroups: [{ group: "acme", id: "7", attempts: 1, dueInMs: 9_000 }] }
    const retries = { retrying: one, retryError: "Error: 503" }
    const look = "The cluster works, but look at its queues."
    await start("small", "#stores")
    for (const [fields, headline] of [
      [{ oldestWaitingMs: 1_200_000 }, look],
      [{ ...retries, isFailing: true }, look],
      [held, look],
      [retries, "All is well."]
    ]) {
      await page.route("**/api/queues", (route) => route.fulfill({ json: [{ ...well, ...fields }] }))
      await page.reload()
      await says(page.locator(".status li strong"), headline)
      await page.unroute("**/api/queues")
    }
    expect(complaints).toEqual([])
  })

  test("shows rows as text, page by page", async () => {
    const users = { name: "users", key: ["number"], unique: ["email"], index: [], rows: 2, hasMore: false }
    await page.route("**/api/collections", (route) => route.fulfill({ json: [users] }), { times: 1 })
    const rowOf = (key: string, cell: string) => ({ id: `0${key}`, key, keyText: key, cells: [cell], previews: [cell] })
    const pageOf = (url: string) =>
      url.includes("after=02")
        ? { columns: ["name"], rows: [rowOf("2", "'Bob'")] }
        : { columns: ["name"], rows: [rowOf("1", "'<b>Ada</b>'")], next: "02" }
    await page.route("**/api/rows?*", (route) => route.fulfill({ json: pageOf(route.request().url()) }), { times: 2 })
    await start("small", "#collections")
    await says(page.getByRole("cell"), "'<b>Ada</b>'")
    await page.getByRole("link", { name: "Next" }).click()
    await says(page.getByRole("cell"), "'Bob'")
    expect(complaints).toEqual([])
  })

  test.each([
    [0, / 7 reads\/s\.$/],
    [0.2, / 7 reads\/s, <1 write\/s\.$/],
    [12, / 7 reads\/s, 12 writes\/s\.$/]
  ])("the first line does not deny commits if the regions report %d writes a second", async (writeKeysRate, text) => {
    const world = worldOf("small")
    for (const region of world.regions) Object.assign(region, { readKeysRate: 0, writeKeysRate: 0 })
    Object.assign(world.regions[0], { readKeysRate: 7, writeKeysRate })
    served = serve(world)
    await visit(page, served)
    expect(await page.locator(".status li").first().textContent()).toMatch(text)
  })

  test("shows a split while it happens, without a reload", async () => {
    const world = await start("small")
    await says(heading("8 regions on 3 stores"), "8")
    const region = world.regions[1]!
    await page.getByRole("button", { name: /^Split region/ }).click()
    await page.getByRole("dialog").getByRole("button", { name: "Split" }).click()
    await page.getByRole("dialog").waitFor({ state: "detached" })
    served.play(5)
    await says(heading("9 regions on 3 stores"), "9")
    const story = page.locator(".story.split").first()
    await says(story, "split off")
    await story.locator("summary").click()
    await says(story, "No data is copied")
    expect(region.version).toBeGreaterThan(0)
    expect(complaints).toEqual([])
  })

  test("says first what is wrong and what to do", async () => {
    const world = await start("broken")
    const first = page.locator("main li").first()
    await says(first, /regions have no quorum.*Start store 2 or store 4 again/)
    expect(await first.locator("code").allTextContents()).toEqual(["ctl --pd <address> stores"])
    const lost = world.problems[0]!.regionIds[0]!
    await first.getByRole("link", { name: `region ${lost}`, exact: true }).click()
    await heading(`Region ${lost}`).waitFor()
    await says(page.getByRole("row"), "does not answer")
    expect(complaints).toEqual([])
  })

  test("the links of a problem do not depend on the order in which the scheduler lists the ids", async () => {
    const world = worldOf("broken")
    const state = world.state()
    const problems = [{ ...state.problems[0], storeIds: [4, 2], regionIds: [30, 4, 100, 8, 12, 2, 6] }]
    world.state = () => ({ ...state, problems })
    served = serve(world)
    await visit(page, served)
    expect((await page.locator(".status .links a").allTextContents()).join()).toBe(
      "store 2,store 4,region 2,region 4,region 6,region 8,region 12,region 30"
    )
  })

  test("shows the lag of a backup, and the times that it can restore", async () => {
    const world = await start("small")
    const restorable = [{ fromMs: Date.UTC(2026, 1, 1, 9, 0, 0, 120), untilMs: Date.UTC(2026, 2, 1, 14, 7, 31, 502) }]
    world.backups = [{ to: "s3://b/<i>shop", lagMs: 86_400_000, restorable }]
    await page.reload()
    served.play()
    await says(
      page.locator(".backup"),
      "The backup to s3://b/<i>shop is 24 h behind. It can restore 2026-02-01T09:00:00.120Z to 2026-03-01T14:07:31.502Z."
    )
    expect(complaints).toEqual([])
  })

  test("opens a region by keyboard alone, and gives the focus back", async () => {
    const world = await start("small")
    const map = page.getByRole("listbox")
    await map.focus()
    await page.keyboard.press("ArrowRight")
    await page.keyboard.press("ArrowRight")
    const { id } = world.regions[2]!
    expect(await map.getAttribute("aria-activedescendant")).toBe(`region-${id}`)
    await page.keyboard.press("Enter")
    await heading(`Region ${id}`).waitFor()
    expect(await page.evaluate(() => document.activeElement?.textContent)).toBe(`Region ${id}`)
    await page.keyboard.press("Escape")
    await heading("How to read the map").waitFor()
    expect(await map.evaluate((element) => element === document.activeElement)).toBe(true)
    expect(complaints).toEqual([])
  })

  test("opens the region that a person clicks on or looks for", async () => {
    const world = await start("small")
    const box = (await page.locator("canvas").boundingBox())!
    await page.mouse.click(box.x + 5, box.y + 40)
    await heading(`Region ${world.regions[0]!.id}`).waitFor()
    await page.getByRole("searchbox").fill("city/NZ/Gore")
    await page.keyboard.press("Enter")
    await heading(`Region ${world.regions.find((region) => region.start === "city/NZ/")!.id}`).waitFor()
    expect(complaints).toEqual([])
  })

  test("changes nothing before it is confirmed, and shows a refusal in place", async () => {
    const world = await start("small", "#stores")
    const dialog = page.getByRole("dialog")
    const drain = page.getByRole("button", { name: "Drain" }).first()
    await drain.click()
    await says(dialog, "will move to other stores")
    await dialog.getByRole("button", { name: "Cancel" }).click()
    await dialog.waitFor({ state: "detached" })
    expect(world.stores.map((store) => store.state)).toEqual(["up", "up", "up"])
    await drain.click()
    await dialog.getByRole("button", { name: "Drain" }).click()
    await says(page.getByRole("status"), "Store 1 is being emptied")
    expect(world.stores[0]!.state).toBe("offline")

    await page.goto(`${served.url}#map/region/${world.regions[0]!.id}`)
    await page.getByRole("button", { name: "Split", exact: true }).click()
    world.regions.shift()
    await dialog.getByRole("button", { name: "Split" }).click()
    await says(dialog.getByRole("alert"), "there is no region")
  })

  test("writes and reads a key, and shows the way", async () => {
    await start("small", "#keys")
    await page.getByRole("radio", { name: "put" }).click()
    await page.getByRole("textbox", { name: "Key" }).fill("city/NZ/Oamaru")
    await page.getByRole("textbox", { name: "Value" }).fill("14,000")
    await page.getByRole("button", { name: "Put" }).click()
    await says(page.getByRole("listitem"), "a majority of the peers has the entry")
    await page.getByRole("radio", { name: "get" }).click()
    await page.getByRole("button", { name: "Get" }).click()
    await says(page.locator(".pairs"), "14,000")
    await says(page.getByRole("heading"), "Served by region 12 on store")
    expect(complaints).toEqual([])
  })

  test("shows both phases of a transaction that a person runs", async () => {
    await start("small", "#keys")
    await page.getByRole("radio", { name: "put" }).click()
    await page.getByRole("checkbox", { name: "in a transaction" }).click()
    for (const [i, key] of ["city/CN/a", "a mistake", "city/US/b"].entries()) {
      if (i > 0) await page.getByRole("button", { name: "Add another key" }).click()
      await page.getByRole("textbox", { name: "Key" }).nth(i).fill(key)
    }
    await page.getByRole("button", { name: "Remove this key" }).first().click()
    await page.getByRole("button", { name: "Put" }).click()
    await page.getByRole("heading", { name: "2 transactional keys were written" }).waitFor()
    served.play()
    await says(page.getByRole("listitem"), /prewrite.*region 4.*region 16/)
    served.play(2)
    await says(page.getByRole("listitem"), "From this moment the transaction is committed")
    expect(complaints).toEqual([])
  })

  test("holds still while it is paused", async () => {
    const world = await start("small")
    await page.getByRole("button", { name: "Pause" }).click()
    const wanted = world.regions.length
    while (world.regions.length === wanted) served.play()
    await page.getByRole("button", { name: "Resume" }).waitFor()
    await heading(`${wanted} regions on 3 stores`).waitFor()
    await page.getByRole("button", { name: "Resume" }).click()
    await heading(`${wanted + 1} regions on 3 stores`).waitFor()
  })

  test("Pause also holds Traffic", async () => {
    const own = await browser.newPage()
    own.setDefaultTimeout(scaled(WAIT_MS))
    await own.clock.install()
    let rate = 7
    const asked = []
    await own.route("**/api/heat?*", (route) => {
      asked.push(new URL(route.request().url()).searchParams.get("of"))
      return route.fulfill({ json: { times: [0, 1000], bounds: ["", ""], values: [[rate]] } })
    })
    served = serve(worldOf("small"))
    await visit(own, served, "#traffic")
    await says(own.locator(".caption"), "7 writes/s in total")
    await own.getByRole("button", { name: "Pause" }).click()
    rate = 8
    await own.clock.runFor(5_000)
    expect(await own.locator(".caption").first().textContent()).toContain("7 writes/s in total")
    // A paused page still loads what the user chooses. This request follows any that the elapsed time has caused.
    await own.getByRole("radio", { name: "reads" }).click()
    await says(own.locator(".caption"), "8 reads/s in total")
    rate = 9
    await own.clock.runFor(5_000)
    await own.getByRole("radio", { name: "writes" }).click()
    await says(own.locator(".caption"), "9 writes/s in total")
    expect(asked.filter((of) => of === "reads")).toHaveLength(1)
    rate = 10
    await own.getByRole("button", { name: "Resume" }).click()
    await says(own.locator(".caption"), "10 writes/s in total")
    await own.close()
  })

  test("the value of a put does not become the end of a scan", async () => {
    await start("small", "#keys")
    await page.getByRole("radio", { name: "put" }).click()
    await page.getByRole("textbox", { name: "Value" }).fill("14,000")
    await page.getByRole("radio", { name: "scan" }).click()
    expect(await page.getByRole("textbox", { name: "End key" }).inputValue()).toBe("")
  })

  test("a search for a missing region says so, and opens no other region", async () => {
    const world = await start("small")
    await page.getByRole("searchbox").fill("99999")
    await page.keyboard.press("Enter")
    await says(
      page.getByRole("alert"),
      `There is no region 99999. The key 99999 belongs to region ${world.regions[0].id}.`
    )
    expect(page.url()).toBe(served.url)
    await page.getByRole("searchbox").fill(`region ${world.regions[1].id}`)
    await page.keyboard.press("Enter")
    await heading(`Region ${world.regions[1].id}`).waitFor()
    expect(await page.getByRole("alert").count()).toBe(0)
  })

  test("a view that fails to render leaves the rest of the page", async () => {
    await page.route("**/api/heat?*", (route) => route.fulfill({ json: { times: [] } }))
    await start("small", "#traffic")
    await says(page.getByRole("alert"), "This part of the page cannot be shown")
    await says(page.locator(".status"), "All is well")
    await page.getByRole("link", { name: "Stores" }).click()
    await heading("Stores").waitFor()
    await page.unroute("**/api/heat?*")
  })

  test("says so when the scheduler is gone", async () => {
    await start("small")
    await served.stop()
    await says(page.locator("main li").first(), "The scheduler does not answer")
  })

  test("fits on a phone, and every control has a name", async () => {
    await page.setViewportSize(phone)
    await start("broken")
    for (const view of ["map", "traffic", "stores", "scheduling", "keys", "map/region/12", "map/store/2"]) {
      await page.goto(`${served.url}#${view}`)
      const found = await page.evaluate(() => ({
        tooWide: document.documentElement.scrollWidth > innerWidth,
        nameless: [...document.querySelectorAll("button, a, input, select, [tabindex='0']")]
          .filter(
            (one) => !(one.textContent || one.getAttribute("aria-label") || (one as HTMLInputElement).labels?.length)
          )
          .map((one) => one.outerHTML)
      }))
      expect([view, found]).toEqual([view, { tooWide: false, nameless: [] }])
    }
    // The table of stores is wider than a phone, so it scrolls within its own box.
    await page.goto(`${served.url}#stores`)
    const scrolled = await page
      .locator(".scroll")
      .first()
      .evaluate((box) => {
        box.scrollLeft = box.scrollWidth
        return box.scrollLeft
      })
    expect(scrolled).toBeGreaterThan(0)
    expect(complaints).toEqual([])
    await page.setViewportSize(laptop)
  })

  huntTest("draws 20,000 regions on 100 stores while they change", async () => {
    await start("huge")
    await says(page.locator(".caption"), "Each row is a store")
    const frames = page.evaluate(async () => {
      const times: Array<number> = []
      while (times.length < 60) times.push(await new Promise<number>((resolve) => requestAnimationFrame(resolve)))
      return times
    })
    served.play(4)
    const times = await frames
    const perSecond = (1000 * (times.length - 1)) / (times.at(-1)! - times[0]!)
    console.log(`      ${perSecond.toFixed(0)} frames a second with 20,000 regions`)
    await page.getByRole("listbox").focus()
    await page.keyboard.press("Enter")
    await page.getByRole("heading", { name: /^Region \d+$/ }).waitFor()
    expect(complaints).toEqual([])
  })
})
