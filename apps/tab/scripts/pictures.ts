/**
 * `bun apps/tab/scripts/pictures.ts` takes the pictures of the README again, in `docs/pictures`. The cluster and the messages
 * between its stores are the same each time; letters differ with the fonts of the machine.
 */
import { animate } from "@reefkv/app-dashboard/pictures"
import { linkOf } from "../src/page/state/link.ts"
import { serve } from "../src/serve.ts"
import { launch } from "../test/browser.ts"

const folder = `${import.meta.dir}/../../../docs/pictures`
const laptop = { width: 1366, height: 768 }
/** A store is down, and the others have elected leaders for its regions. */
const link = linkOf(
  {
    seed: 1,
    stores: 3,
    deeds: [
      { atMs: 3_000, command: "load 200" },
      { atMs: 3_500, command: "traffic 10" },
      { atMs: 6_000, command: "put name Ada" },
      { atMs: 7_000, command: "kill 1" },
      { atMs: 7_200, command: "get name" }
    ]
  },
  10_000
)
/** The scheduler has noticed it by then. */
const lookAtMs = "9550"
/** Messages are on their way so long after a moment is shown. */
const flyMs = 250
/** Real time until the cluster is there, on a busy machine. */
const waitMaxMs = 90_000
/** On the page's clock: later than the cluster is there. */
const pausedAtMs = 3_600_000

const served = await serve(0)
const browser = await launch()
for (const colorScheme of ["light", "dark"] as const) {
  const page = await browser.newPage({ viewport: laptop, colorScheme, timezoneId: "UTC" })
  page.setDefaultTimeout(waitMaxMs)
  // The page's time stands still for the picture, and its messages leave at the same moments each time.
  await page.clock.install({ time: 0 })
  await page.addInitScript(() => {
    let last = 1
    Math.random = () => {
      last = (last * 16_807) % 2_147_483_647
      return last / 2_147_483_647
    }
  })
  await page.goto(served.url + link)
  await page.locator("output[data-hash]:not([data-hash=''])").waitFor()
  await page.clock.pauseAt(pausedAtMs)
  const moment = page.getByRole("slider", { name: "Moment" })
  await moment.fill(lookAtMs)
  await moment.blur()
  await page.clock.runFor(flyMs)
  const screenshot = await page.screenshot()
  await Bun.write(`${folder}/tab-laptop-${colorScheme}.png`, animate([{ screenshot, shownMs: 1_000 }]))
  await page.close()
}
await browser.close()
await served.stop()
