/**
 * `bun apps/dashboard/scripts/pictures.ts` takes the pictures of the README again, in `docs/pictures`, from the played cluster.
 * The same seed gives the same cluster; letters differ with the fonts of the machine.
 */
import { mkdir } from "node:fs/promises"
import type { Browser, BrowserContextOptions, Page } from "playwright-core"
import { laptop, launch, visit } from "../test/browser.ts"
import { worldOf } from "../test/fake/scenarios.ts"
import { type Served, serve } from "../test/fake/serve.ts"
import { animate, type Frame } from "./animate.ts"

const folder = `${import.meta.dir}/../../../docs/pictures`

/** Steps of the played cluster before the picture: some splits, elections and transactions. */
const HISTORY_STEPS = 230

const take = async (
  browser: Browser,
  options: BrowserContextOptions,
  picture: (page: Page, served: Served) => Promise<void>
): Promise<void> => {
  const world = worldOf("small")
  for (let i = 0; i < HISTORY_STEPS; i++) world.play()
  const served = serve(world)
  const context = await browser.newContext({ viewport: laptop, timezoneId: "UTC", ...options })
  const page = await context.newPage()
  // The page's own time stands still until a picture lets it run.
  await page.clock.install({ time: world.nowMs })
  await visit(page, served)
  await page.evaluate(() => document.fonts.ready)
  await picture(page, served)
  await context.close()
  await served.stop()
}

const still =
  (name: string) =>
  async (page: Page): Promise<void> => {
    const screenshot = await page.screenshot()
    await Bun.write(`${folder}/${name}.png`, animate([{ screenshot, shownMs: 1000 }]))
  }

const FRAMES = 60
const FRAME_MS = 125

/** The map alone, while the cluster goes on: two frames for each of its steps. */
const moving =
  (name: string) =>
  async (page: Page, served: Served): Promise<void> => {
    const frames: Array<Frame> = []
    const clip = { x: 0, y: 106, width: 1000, height: 244 }
    for (let i = 0; i < FRAMES; i++) {
      if (i % 2 === 0) served.play()
      await page.clock.runFor(FRAME_MS)
      frames.push({ screenshot: await page.screenshot({ clip }), shownMs: FRAME_MS })
    }
    await Bun.write(`${folder}/${name}.png`, animate(frames))
  }

await mkdir(folder, { recursive: true })
const browser = await launch()
await take(browser, { colorScheme: "light", reducedMotion: "reduce" }, still("dashboard-light"))
await take(browser, { viewport: { width: 1000, height: 700 } }, moving("dashboard-moving"))
await browser.close()
