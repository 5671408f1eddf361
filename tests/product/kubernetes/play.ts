/** The program that plays a manifest under load, as the first process of its namespaces. Its arguments: a folder, and a `Play` as JSON. */
import { copyFileSync, mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { $ } from "bun"
import { guideCommand, readManifest } from "./manifests.ts"
import { makeNetwork } from "./Network.ts"
import { makePods, reefkv } from "./Pods.ts"
import type { Play, Step, StepResult } from "./played.ts"
import { clientOfNodes, type User, visitorOfGuestbook } from "./users.ts"

const writers = 2
const thinkMs = 40

const folder = process.argv[2]!
const play: Play = JSON.parse(process.argv[3]!)
const manifest = readManifest(play.manifest)
const pods = makePods({ manifest, folder, network: await makeNetwork(folder), dnsLagMs: play.dnsLagMs })
const replicas = manifest.set.spec!.replicas!

const certsArguments = guideCommand("reefkv ctl certs")
if (play.namesEachPod) certsArguments[certsArguments.indexOf("--hosts") + 1] = [0, 1, 2, 3, 4].map(pods.hostOf).join()
await $`${reefkv} ctl certs ${certsArguments}`.cwd(folder).quiet()
const [secret, ...files] = guideCommand("kubectl create secret generic")
mkdirSync(join(folder, secret!))
for (const [, name, path] of files.map((file) => file.split("="))) {
  copyFileSync(join(folder, path!), join(folder, secret!, name!))
}
for (const [name, value] of Object.entries(play.env ?? {})) manifest.container.env!.push({ name, value })

const steps: Record<Step, () => Promise<void>> = {
  deploy: () => pods.roll({ replacesVolumes: false }),
  "scale to 5": () => pods.scale(5),
  "scale to 3": () => pods.scale(3),
  "replace volumes": () => pods.roll({ replacesVolumes: true }),
  "stop all and start": () => pods.scale(0).then(() => pods.scale(replicas))
}

const written: Array<string> = []
const results: Array<StepResult> = []
let count = 0
let user: User

const start = async (): Promise<void> => {
  await pods.scale(replicas)
  user =
    play.manifest === "nodes" ? await clientOfNodes(pods, join(folder, "certs")) : visitorOfGuestbook(pods, manifest)
}

/** The writers go on after the step until each has written again, so that a pause at its end counts too. */
const measure = async (step: StepResult["step"], change: () => Promise<void>): Promise<void> => {
  const failures: Array<string> = []
  let [calls, longestPauseMs, isChanging] = [0, 0, true]
  const keepWriting = async (writer: number): Promise<void> => {
    for (let isLast = false; !isLast; await Bun.sleep(thinkMs)) {
      isLast = !isChanging
      // The names are spread over the regions.
      const name = `n${(++count * 7) % 100}_${writer}_${count}`
      const startedMs = performance.now()
      await user.write(name).then(
        () => written.push(name),
        (error) => failures.push(String(error))
      )
      calls++
      longestPauseMs = Math.max(longestPauseMs, Math.round(performance.now() - startedMs))
    }
  }
  const startedMs = performance.now()
  // No call can succeed while no pod runs.
  const isOutage = step === "start" || step === "stop all and start"
  if (isOutage) await change()
  const writing = Promise.all(Array.from({ length: writers }, (_, writer) => keepWriting(writer)))
  if (!isOutage) await change()
  isChanging = false
  await writing
  const stored = new Set(await user.names())
  const lost = written.filter((name) => !stored.has(name)).length
  const seconds = (performance.now() - startedMs) / 1_000
  results.push({ step, calls, failures, lost })
  console.log(
    `${play.manifest}, ${step}: ${failures.length} of ${calls} calls failed, longest pause ${longestPauseMs} ms, ${seconds.toFixed(1)} s`
  )
}

await measure("start", start)
for (const step of play.steps) await measure(step, steps[step])
writeFileSync(join(folder, "result.json"), JSON.stringify({ results, problems: pods.problems }))
// The end of the first process ends all others of its namespace.
process.exit(0)
