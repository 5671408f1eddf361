/** The manifests on a real API server, in namespaces that enforce the Pod Security level "restricted". */
import { afterAll, beforeAll, describe, expect, test } from "bun:test"
import { awaitCondition } from "@reefkv/node/testing"
import { startControlPlane } from "./ControlPlane.ts"
import { guideCommand, manifestNames, policyText, readManifest } from "./manifests.ts"

const timeoutMs = 600_000
const canInstall = process.platform === "linux" && Bun.which("micromamba") !== null
if (!canInstall) console.log("skipped, because Kubernetes is installed only with micromamba on Linux")

describe.if(canInstall)("a real API server", () => {
  const cleanup = new AsyncDisposableStack()
  let kubectl: Awaited<ReturnType<typeof startControlPlane>>
  beforeAll(async () => {
    kubectl = await startControlPlane(cleanup)
    await kubectl(["apply", "--server-side", "--warnings-as-errors", "--filename=-"], policyText)
  }, timeoutMs)
  afterAll(() => cleanup.disposeAsync(), timeoutMs)

  const restricted = async (namespace: string) => {
    await kubectl(["create", "namespace", namespace])
    await kubectl(["label", "namespace", namespace, "pod-security.kubernetes.io/enforce=restricted"])
    const run = (command: string, input?: string) => kubectl([`--namespace=${namespace}`, ...command.split(" ")], input)
    return {
      run,
      replicas: () => run("get statefulsets --output=jsonpath={.items[0].spec.replicas}"),
      awaitText: (command: string, text: string) =>
        awaitCondition(`${command} prints ${text}`, async () => (await run(command)).includes(text) || undefined)
    }
  }

  describe.each([...manifestNames])("%s.yaml", (name) => {
    const { set, text } = readManifest(name)
    const setName = set.metadata?.name
    const next = text.replace(/image: \w+$/m, "$&:next")
    const deploy = `apply ${guideCommand("kubectl apply").slice(0, -1).join(" ")} -`

    test(
      "gets its pods, and a deploy after `kubectl scale` keeps their number",
      async () => {
        const { awaitText, replicas, run } = await restricted(name)
        await run(`${deploy} --warnings-as-errors`, text)
        await awaitText("get pods", `${setName}-2`)
        await run(`scale statefulset ${setName} --replicas=5`)
        await awaitText("get pods", `${setName}-4`)
        await expect(run(deploy, next)).rejects.toThrow(".spec.replicas")
        expect(await replicas()).toBe("5")
        await run(deploy, next.replace("replicas: 3", "replicas: 5"))
      },
      timeoutMs
    )

    test(
      "updates a pod only if the others keep the quorum, or if none is ready",
      async () => {
        const { awaitText, run } = await restricted(`${name}-updated`)
        const pod = (ordinal: number) => `pod ${setName}-${ordinal}`
        const imageOf = (ordinal: number) =>
          `get ${pod(ordinal)} --ignore-not-found --output=jsonpath={.spec.containers[0].image}`
        const deployTag = (tag: string) => run(deploy, text.replace(/image: \w+$/m, `$&:${tag}`))
        /** Reports in the place of the kubelet. */
        const report = (ordinal: number, ready: "True" | "False", phase = "Running") => {
          const status = { phase, conditions: [{ type: "Ready", status: ready }] }
          return run(`patch ${pod(ordinal)} --subresource=status --patch=${JSON.stringify({ status })}`)
        }
        const becomeReady = async (tag: string, ordinals: ReadonlyArray<number>) => {
          for (const ordinal of ordinals) {
            await awaitText(imageOf(ordinal), `:${tag}`)
            await report(ordinal, "True")
          }
        }
        const awaitHealthy = (count: number) =>
          awaitText("get poddisruptionbudgets --output=jsonpath={.items[0].status.currentHealthy}", `${count}`)
        const awaitRefusal = (ordinal: number) =>
          awaitText("get events", `"${setName}-${ordinal}" is forbidden: ValidatingAdmissionPolicy`)

        // All pods start together, and a first deploy that never becomes ready can be corrected.
        await deployTag("broken")
        await awaitText(imageOf(2), ":broken")
        await deployTag("a")
        await awaitText(imageOf(2), ":a")
        for (const ordinal of [1, 0]) await run(`delete ${pod(ordinal)}`)
        await becomeReady("a", [2, 1, 0])

        // The controller itself would ignore that pod 0 is down.
        await report(0, "False")
        await awaitHealthy(2)
        await deployTag("b")
        await awaitRefusal(2)
        expect(await run(imageOf(2))).toEndWith(":a")
        await run(`delete ${pod(0)}`)
        await becomeReady("b", [0])

        // Pod 0 fails in the middle of the update, and recovers.
        await awaitText(imageOf(2), ":b")
        await report(0, "False")
        await report(2, "True")
        await awaitRefusal(1)
        expect(await run(imageOf(1))).toEndWith(":a")
        await report(0, "True")
        await becomeReady("b", [1])

        // A version that does not become ready is replaced.
        await deployTag("broken")
        await awaitText(imageOf(2), ":broken")
        await deployTag("c")
        await becomeReady("c", [2, 1, 0])

        // The controller must delete a pod that has ended, for example after a reboot, before it can create it again.
        for (const ordinal of [0, 1]) await report(ordinal, "False")
        await awaitHealthy(1)
        for (const ordinal of [0, 1]) await report(ordinal, "False", ordinal === 0 ? "Failed" : "Succeeded")
        for (const ordinal of [0, 1]) await awaitText(`get ${pod(ordinal)} --ignore-not-found`, "Pending")
        await becomeReady("c", [1, 0])

        // Pods that have found no machine can be scaled away. The budget does not follow a scale until a pod changes.
        await awaitHealthy(3)
        await run(`scale statefulset ${setName} --replicas=5`)
        await awaitText("get pods", `${setName}-4`)
        await awaitText("get poddisruptionbudgets --output=jsonpath={.items[0].status.desiredHealthy}", "4")
        await run(`scale statefulset ${setName} --replicas=0`)
        await awaitCondition("all pods are gone", async () => (await run("get pods")) === "" || undefined)
        await run(`scale statefulset ${setName} --replicas=3`)
        await becomeReady("c", [2, 1, 0])
      },
      timeoutMs
    )

    test(
      "keeps three pods if a plain apply replaces a manifest without the restrictions",
      async () => {
        const { awaitText, replicas, run } = await restricted(`${name}-upgraded`)
        const earlier = text.replace(/^ +seccompProfile.*\n/m, "")
        await run("apply --filename=-", earlier)
        await awaitText("get events", "violates PodSecurity")
        await run("apply --filename=-", text)
        expect(await replicas()).toBe("3")
        await awaitText("get pods", `${setName}-2`)
        // The upgrade guide's step to the server side.
        await run(`${deploy} --force-conflicts`, text)
        await run(deploy, next)
      },
      timeoutMs
    )
  })
})
