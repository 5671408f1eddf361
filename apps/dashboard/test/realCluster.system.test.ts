/**
 * The page in a real browser, with a real scheduler and real stores. The tests share one cluster, and run in order: the
 * first test starts its stores.
 */
import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test"
import type { Browser, Page } from "playwright-core"
import { connect as connectKv } from "../../../packages/client/src/index.ts"
import { scaled } from "../../../packages/node/src/testing/deadlines.ts"
import {
  awaitCondition,
  awaitReplicated,
  fetchJson,
  startCluster,
  storeRegions,
  type TestCluster
} from "../../../packages/node/src/testing/index.ts"
import { connect } from "../../../packages/reefkv/src/index.ts"
import { huntTest } from "../../../scripts/sample.ts"
import { fillCollections } from "../../playground/src/collections.ts"
import { chromiumPath, laptop, launch } from "./browser.ts"

const waitMs = 30_000
const testMs = 90_000
const cityKeys = Array.from({ length: 130 }, (_, at) => `city/NZ/${String(at).padStart(3, "0")}`)

describe.skipIf(chromiumPath === undefined)("the page of a real cluster", () => {
  let cluster: TestCluster
  let browser: Browser
  let page: Page
  let url: string
  const errors = []

  const newPage = async () => {
    const made = await browser.newPage({ viewport: laptop, reducedMotion: "reduce" })
    made.setDefaultTimeout(scaled(waitMs))
    made.on("pageerror", (error) => errors.push(error.message))
    return made
  }
  beforeAll(async () => {
    ;[cluster, browser] = await Promise.all([startCluster({ stores: 0, engine: "sqlite" }), launch()])
    url = `http://${cluster.scheduler.address}/dashboard/`
    page = await newPage()
  }, testMs)
  afterEach(() => expect(errors.splice(0)).toEqual([]))
  afterAll(async () => {
    await browser?.close()
    await cluster?.[Symbol.asyncDispose]()
  }, testMs)

  const heading = (name) => page.getByRole("heading", { name, exact: typeof name === "string" }).waitFor()
  const shows = (text, on = page) => on.locator("main").getByText(text).first().waitFor()
  const link = (name) => page.getByRole("link", { name, exact: true })
  const radio = (name) => page.getByRole("radio", { name, exact: true })
  const field = (name) => page.getByRole("textbox", { name })
  const press = (name) => page.getByRole("button", { name, exact: true }).click()

  test(
    "a scheduler alone says in each view that no store has joined, and later shows the map",
    async () => {
      await page.goto(url)
      for (const [view, text] of [
        ["Traffic", "No writes in this period"],
        ["Stores", "A store appears here"],
        ["Scheduling", "None yet"],
        ["Keys", "The result appears here"],
        ["Collections", "No store answers"],
        ["Map", "The map is empty"]
      ]) {
        await link(view).click()
        await shows(text)
        await page.waitForFunction((title) => document.title === title, `No store has joined · ${view} · ReefKV`)
      }
      await shows("No store has joined")
      await cluster.addStore()
      // Stores that are added at the same time would get the same directory.
      await Promise.all(["second", "third"].map((name) => cluster.addStore({ "storage.data-dir": name })))
      await heading("1 region on 3 stores")
      await heading("How to read the map")
      await awaitReplicated(cluster.stores)
    },
    testMs
  )

  test(
    "the split of an empty region says why it fails, and does not block a later split",
    async () => {
      // An operator that still adds a replica would have priority over the split.
      await awaitCondition("no operator runs", async () =>
        (await fetchJson(cluster.scheduler.address, "/pd/api/v1/operators")).length === 0 ? true : undefined
      )
      const split = async () => {
        const [reply] = await Promise.all([page.waitForResponse("**/api/actions"), press("Split")])
        return reply.text()
      }
      // The scheduler waits 10 s for the store on any machine, and then rightly replies that the split is still running.
      for (;;) {
        await page.getByRole("button", { name: /^Split region/ }).click()
        const running = /region (\d+) has not finished yet/.exec(await split())
        if (running === null) break
        await fetch(`http://${cluster.scheduler.address}/pd/api/v1/operators/${running[1]}`, { method: "DELETE" })
      }
      await page.getByRole("dialog").getByText("was not split, because it has no middle key").waitFor()
      await using kv = await connectKv(cluster.scheduler.address)
      await Promise.all(cityKeys.map((key) => kv.put(key, "a city")))
      expect(await split()).toMatch(/Region \d+ was split|has not finished yet/)
      await heading(/^\d+ regions on 3 stores$/)
    },
    testMs
  )

  test(
    "a get and a delete say which kind of key they missed, and lead to the other kind",
    async () => {
      await using kv = await connectKv(cluster.scheduler.address)
      await kv.transaction((tx) => tx.put("account/065", "1000"))
      await page.goto(`${url}#keys`)
      await field("Key").fill("account/065")
      await press("Get")
      await heading("No such raw key")
      await shows("A transactional key has this name")
      await radio("delete").check()
      await press("Delete")
      await heading("Nothing was deleted: no such raw key")
      await link("Show the transactional key").click()
      await heading("1 transactional key")
      await radio("delete").check()
      await press("Delete")
      await heading("Deleted the transactional key")
      expect(await kv.snapshot().get("account/065")).toBeUndefined()
      await page.goBack()
      await heading("No such transactional key")
      await shows("Raw keys are stored separately, and have no match either")
    },
    testMs
  )

  huntTest(
    "a seventh tab of one browser loads, and gets a key",
    async () => {
      await using context = await browser.newContext()
      context.setDefaultTimeout(scaled(waitMs))
      for (let tabs = 0; tabs < 6; tabs++) {
        const tab = await context.newPage()
        await tab.goto(`${url}#keys`)
        await shows("The result appears here", tab)
      }
      const last = await context.newPage()
      await last.goto(`${url}#keys?op=get&key=${cityKeys[0]}`)
      expect(await last.locator(".pairs .value").textContent()).toBe("a city")
    },
    testMs
  )

  test(
    "the pages of a scan have every key once",
    async () => {
      await page.goto(`${url}#keys`)
      await radio("scan").check()
      await field("Start key").fill("city/NZ/")
      await field("End key").fill("city/NZ0")
      await page.getByRole("checkbox").uncheck()
      await press("Scan")
      const keys = []
      for (const first of [0, 50, 100]) {
        await shows(cityKeys[first])
        await heading(first < 100 ? "50 raw keys, and more on the next page" : "30 raw keys")
        keys.push(...(await page.locator(".pairs dt").allTextContents()))
        if (first < 100) await link("Next").click()
      }
      expect(keys).toEqual(cityKeys)
      // The list has no scroll bar of its own.
      expect(await page.locator(".pairs").evaluate((list) => list.scrollHeight - list.clientHeight)).toBe(0)
      expect(await link("Next").count()).toBe(0)
      await link("First page").click()
      await shows(cityKeys[0])

      await page.goto(`${url}#keys?op=scan&key=city/NZ/&end=${cityKeys[50]}`)
      await heading("50 raw keys")
    },
    testMs
  )

  test(
    "spaces and lines are shown as stored, and only a value that the form can hold is editable",
    async () => {
      await using kv = await connectKv(cluster.scheduler.address)
      const [key, value] = ["note/a  b", "one\n  two\nthree"]
      const others = [Uint8Array.of(0xff), "x".repeat(5_000), "one\r\ntwo"]
      await Promise.all([kv.put(key, value), ...others.map((other, at) => kv.put(`note/z${at}`, other))])
      await page.goto(`${url}#keys?op=scan&key=note/&end=note0&kind=raw`)
      await heading("4 raw keys")
      expect(await page.locator(".pairs dt").first().innerText()).toBe(key)
      expect(await page.locator(".pairs .value").first().innerText()).toBe(value)
      expect(await page.getByRole("button", { name: "Edit", disabled: true }).count()).toBe(others.length)
      await page.getByRole("button", { name: "Edit", disabled: false }).click()
      await page.keyboard.press("Control+End")
      await page.keyboard.type("\nfour")
      await press("Put")
      await heading("The raw key was written")
      expect(Buffer.from(await kv.get(key)).toString()).toBe(`${value}\nfour`)
    },
    testMs
  )

  test(
    "a lookup survives a reload and going back, and the address of a delete deletes nothing",
    async () => {
      await page.goto(`${url}#keys?op=delete&key=${cityKeys[7]}`)
      await page.reload()
      await shows("The result appears here")
      await radio("get").check()
      await press("Get")
      await heading("1 raw key")
      await page.reload()
      await heading("1 raw key")
      await field("Key").fill("nowhere & ?#")
      await press("Get")
      await page.reload()
      await heading("No such raw key")
      expect(await field("Key").inputValue()).toBe("nowhere & ?#")
      await page.goBack()
      await heading("1 raw key")
      expect(await field("Key").inputValue()).toBe(cityKeys[7])
      await page.waitForFunction((title) => document.title.endsWith(title), `${cityKeys[7]} · Keys · ReefKV`)
    },
    testMs
  )

  test(
    "the choices of Traffic and of the map survive a reload and going back",
    async () => {
      const chosen = (...names) =>
        Promise.all(names.map((name) => page.getByRole("radio", { name, exact: true, checked: true }).waitFor()))
      await page.goto(`${url}#traffic`)
      await radio("reads").check()
      await radio("1 hour").check()
      expect(page.url()).toBe(`${url}#traffic?of=reads&minutes=60`)
      await Promise.all([page.waitForRequest("**/api/heat?of=reads&minutes=60"), page.reload()])
      await chosen("reads", "1 hour")
      await link("Map").click()
      await radio("equal").check()
      await radio("splits").check()
      await page.getByRole("searchbox").fill("city/NZ/")
      await page.keyboard.press("Enter")
      await page.reload()
      await heading(/^Region \d+$/)
      await chosen("equal", "splits")
      await page.evaluate(() => history.go(-4))
      await chosen("reads", "1 hour")
    },
    testMs
  )

  test(
    "the demo's cities are found by city and by country, and Keys refuses to change them",
    async () => {
      await using db = await connect(cluster.scheduler.address)
      await fillCollections(db, [
        { name: "Lima", country: "PE", population: 7_000_000 },
        { name: "Tokyo", country: "JP", population: 8_000_000 },
        { name: "Osaka", country: "JP", population: 2_500_000 }
      ])
      await page.goto(`${url}#collections/demo_cities`)
      for (const [index, text, keys] of [
        ["city", "Lima", ["[2]"]],
        ["code", "JP", ["[1]", "[3]"]]
      ]) {
        await page.getByRole("combobox").selectOption({ label: `By ${index}` })
        await field(index).fill(text)
        await press("Search")
        await link(keys[0]).waitFor()
        expect(await page.locator("tbody th").allTextContents()).toEqual(keys)
      }
      const shapeKey = `0x${Buffer.from("\x02demo_cities\x00\x15\x02").toString("hex")}`
      await page.goto(`${url}#keys?op=delete&key=${shapeKey}&kind=transactional`)
      await press("Delete")
      await shows('belongs to the collection "demo_cities"')
      await link("Open demo_cities in Collections").click()
      await link("[1]").waitFor()
    },
    testMs
  )

  huntTest(
    "the error of Collections goes when the stopped stores are back",
    async () => {
      await link("Stores").click()
      const stopped = cluster.stores.slice(1)
      await Promise.all(stopped.map((store) => store.kill()))
      // The remaining store may serve reads for as long as it leads a region.
      await awaitCondition("no region has a leader", async () =>
        (await storeRegions(cluster.stores[0].statusAddress)).some((one) => one.leader_peer_id === one.peer_id)
          ? undefined
          : true
      )
      await link("Collections").click()
      const error = page.locator(".collections").getByRole("alert")
      await error.waitFor()
      await Promise.all(stopped.map((store) => store.restart()))
      await link("[1]").waitFor()
      expect(await error.count()).toBe(0)
    },
    testMs
  )

  test(
    "a frozen scheduler is reported within 10 s, until it continues",
    async () => {
      const watching = await newPage()
      await watching.clock.install()
      await watching.goto(url)
      await shows("How to read the map", watching)
      cluster.scheduler.pause()
      try {
        await watching.clock.fastForward(10_000)
        await shows("The scheduler does not answer", watching)
      } finally {
        cluster.scheduler.resume()
      }
      await watching.getByText("The scheduler does not answer.", { exact: true }).waitFor({ state: "detached" })
    },
    testMs
  )
})
