/** The manifests on a real API server, in namespaces that enforce the Pod Security level "restricted". */
import { afterAll, beforeAll, describe, expect, test } from "bun:test"
import { awaitCondition } from "@reefkv/node/testing"
import { startControlPlane } from "./ControlPlane.ts"
import { guideCommand, manifestNames, readManifest } from "./manifests.ts"

const timeoutMs = 600_000
const canInstall = process.platform === "linux" && Bun.which("micromamba") !== null
if (!canInstall) console.log("skipped, because Kubernetes is installed only with micromamba on Linux")

describe.if(canInstall)("a real API server", () => {
  const cleanup = new AsyncDisposableStack()
  let kubectl: Awaited<ReturnType<typeof startControlPlane>>
  beforeAll(async () => {
    kubectl = await startControlPlane(cleanup)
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
