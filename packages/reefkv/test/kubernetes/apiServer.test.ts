/** The manifests on a real API server, in namespaces that enforce the Pod Security level "restricted". */
import { afterAll, beforeAll, describe, expect, test } from "bun:test"
import { awaitCondition } from "@reefkv/process/testing"
import { startControlPlane } from "./ControlPlane.ts"
import { manifestNames, readManifest } from "./manifests.ts"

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

    test(
      "gets its pods, and a deploy after `kubectl scale` keeps their number",
      async () => {
        const { awaitText, replicas, run } = await restricted(name)
        await run("apply --warnings-as-errors --filename=-", text)
        await run(`scale statefulset ${setName} --replicas=5`)
        await awaitText("get pods", `${setName}-4`)
        for (const apply of ["apply", "apply --server-side --force-conflicts"]) {
          await run(`${apply} --filename=-`, text.replace(/image: \w+$/m, "$&:next"))
          expect(await replicas()).toBe("5")
        }
      },
      timeoutMs
    )

    test(
      "replaces a manifest with `replicas` and without the restrictions, as the upgrade guide says",
      async () => {
        const { awaitText, replicas, run } = await restricted(`${name}-upgraded`)
        const earlier = text.replace("  serviceName:", "  replicas: 3\n$&").replace(/^ +seccompProfile.*\n/m, "")
        await run("apply --filename=-", earlier)
        await awaitText("get events", "violates PodSecurity")
        await run("apply set-last-applied --filename=-", text)
        await run("apply --filename=-", text)
        expect(await replicas()).toBe("3")
        await awaitText("get pods", `${setName}-2`)
      },
      timeoutMs
    )
  })
})
