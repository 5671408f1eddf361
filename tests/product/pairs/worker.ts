/**
 * `worker.ts SITE CASE...` opens one database, and runs the cases in it one after the other. It prints a line after
 * each case, and ends at the first failure, so that the next case gets a new database.
 */
import { rmSync } from "node:fs"
import { join } from "node:path"
import { caseOf } from "./cases.ts"
import { runCase } from "./runCase.ts"
import { fail, failOnProblems, type Site, ways } from "./ways.ts"

const site: Site = JSON.parse(process.argv[2]!)
const names = process.argv.slice(3)

failOnProblems()
const opened = await ways[caseOf(names[0]!).way].open(site)
for (const [at, name] of names.entries()) {
  const place = { id: `case${at}`, folder: join(site.folder, "case"), archive: site.archive }
  const [startMs, startCpu] = [performance.now(), process.cpuUsage()]
  await runCase(caseOf(name), opened, place).catch(fail)
  rmSync(place.folder, { recursive: true, force: true })
  if (at === names.length - 1) await opened.db.close()
  const { system, user } = process.cpuUsage(startCpu)
  const times = `${Math.round(performance.now() - startMs)} ms, ${Math.round((system + user) / 1_000)} ms of CPU`
  console.log(`passed ${at}: ${name} in ${times}`)
}
process.exit(0)
