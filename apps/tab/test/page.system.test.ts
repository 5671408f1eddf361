/** The page in a real browser. */

import { afterAll, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test"
import { Trace } from "@reefkv/sim"
import { runSeed, workloadNamed } from "@reefkv/sim-workloads"
import type { Browser, Page } from "playwright-core"
import { scaled } from "../../../packages/node/src/testing/deadlines.ts"
import { removeNewBuiltIns } from "../../dashboard/test/olderBrowser.ts"
import { buildFiles } from "../src/files.ts"
import { type Served, serve } from "../src/serve.ts"
import { chromiumPath, launch } from "./browser.ts"

/** A page needs about three seconds of CPU time. With two cores shared by twenty processes a test took 43 seconds. */
const testMs = 90_000
setDefaultTimeout(testMs)
const title = chromiumPath === undefined ? "the page (skipped: no Chromium on PATH)" : "the page"

test("the whole folder is below 2 MB compressed", async () => {
  let bytes = 0
  for (const file of (await buildFiles()).values()) bytes += Bun.gzipSync(await file.arrayBuffer()).length
  expect(bytes).toBeGreaterThan(100_000)
  expect(bytes).toBeLessThan(2_000_000)
})

describe.skipIf(chromiumPath === undefined)(title, () => {
  let served: Served
  let browser: Browser
  let page: Page
  const complaints: Array<string> = []

  beforeAll(async () => {
    served = await serve(0)
    browser = await launch()
    page = await browser.newPage({ viewport: { width: 1366, height: 768 }, reducedMotion: "reduce" })
    await page.addInitScript(removeNewBuiltIns)
    await page.route("**/world.js", async (route) => {
      const response = await route.fetch()
      await route.fulfill({ response, body: removeNewBuiltIns + (await response.text()) })
    })
    page.setDefaultTimeout(scaled(testMs - 2_000))
    page.on("console", (message) => {
      if (["error", "warning"].includes(message.type())) complaints.push(message.text())
    })
    page.on("pageerror", (error) => complaints.push(error.message))
  })
  afterAll(async () => {
    await browser.close()
    await served.stop()
    expect(complaints).toEqual([])
  })

  const hashOfPage = async (): Promise<string | null> => {
    await page.locator("output[data-hash]:not([data-hash=''])").waitFor()
    return page.locator("output").getAttribute("data-hash")
  }

  test("a seed has the hash of the command line", async () => {
    // A short run with many faults: one more random number would change it.
    const workload = "raw"
    await page.goto(`${served.url}?run=${workload}&seed=2`)
    const shown = await page.locator(".hash").textContent()
    const all = new Trace(0)
    all.add(0, runSeed(workloadNamed(workload)!, 2).hash)
    expect(shown).toBe(all.hash())
  })

  test("an unknown run is a plain error, and the worker of these tests lacks the newest built-ins", async () => {
    await page.goto(`${served.url}?run=nosuch`)
    const error = await page.getByRole("alert").textContent()
    expect(error).toMatch(/^There is no run "nosuch"\. This page has: .*\bmix\b/)
    expect(error.length).toBeLessThan(1_000)
    const worker = page.workers().at(-1)
    expect(await worker.evaluate("String(Map.prototype.getOrInsertComputed)")).not.toContain("native code")
  })

  test("an unknown tour and a mistake in the address are plain errors", async () => {
    await page.goto(`${served.url}?tour=nosuch`)
    expect(await page.getByRole("alert").textContent()).toStartWith(
      'There is no tour "nosuch". This page has: election'
    )
    await page.goto(`${served.url}?stores=99`)
    expect(await page.getByRole("alert").textContent()).toStartWith("A cluster can have 1 to 6 stores")
  })

  test("a busy port is a plain error", async () => {
    const { port } = new URL(served.url)
    const child = Bun.spawn([process.execPath, `${import.meta.dir}/../src/main.ts`, "--port", port], { stderr: "pipe" })
    expect([await child.stderr.text(), await child.exited]).toEqual([
      `error: port ${port} is in use. Stop the program that listens there, or choose another port with --port\n`,
      1
    ])
  })

  test("a killed leader is replaced, and the link to it shows the same cluster", async () => {
    await page.goto(`${served.url}?seed=3&do=&at=2000`)
    const nodes = page.locator(".store-node")
    const leader = nodes.filter({ hasText: "leads 1" })
    const killed = await leader.locator("b").textContent()
    await leader.click()
    await page.getByRole("button", { name: "Kill", exact: true }).click()
    await nodes.filter({ hasText: killed! }).filter({ hasText: "down" }).waitFor()
    await page.getByRole("combobox", { name: "Speed" }).selectOption("10")
    await page.getByRole("button", { name: "Play" }).click()
    await leader.waitFor()
    expect(await leader.locator("b").textContent()).not.toBe(killed)
    await page.getByRole("button", { name: "Pause" }).click()
    await page.getByRole("button", { name: "Play" }).waitFor()
    const hash = await hashOfPage()
    await page.getByRole("button", { name: "Copy link" }).click()
    await page.waitForURL(/do=2000\+kill/)
    await page.reload()
    expect(await hashOfPage()).toBe(hash)
    await nodes.filter({ hasText: killed! }).filter({ hasText: "down" }).waitFor()
  })

  test("without a clipboard, Copy link points to the address bar", async () => {
    await page.goto(`${served.url}?seed=3&do=&at=100`)
    await hashOfPage()
    const button = page.getByRole("button", { name: "Copy link" })
    // The label soon changes back, so the page itself observes it.
    const label = await button.evaluate((element) => {
      Object.defineProperty(navigator, "clipboard", { value: undefined })
      const { promise, resolve } = Promise.withResolvers()
      new MutationObserver(() => resolve(element.textContent)).observe(element, {
        characterData: true,
        childList: true,
        subtree: true
      })
      element.click()
      return promise
    })
    expect(label).toBe("Link is in the address bar")
  })

  test("goes on from an earlier moment as if the rest had not happened", async () => {
    await page.goto(`${served.url}?seed=3&do=2000+put+name+Ada%0A2500+put+name+Grace&at=3000`)
    await page.getByText("put name Grace").waitFor()
    await page.getByRole("slider", { name: "Moment" }).fill("2300")
    await page.getByText("put name Grace").waitFor({ state: "detached" })
    const command = page.getByRole("textbox", { name: "Command" })
    await command.fill("get name")
    await command.press("Enter")
    await page.getByText(/^Ada \(/).waitFor()
    expect(await page.getByText("put name Grace").count()).toBe(0)
  })
})
