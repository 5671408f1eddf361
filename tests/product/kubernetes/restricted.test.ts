/** The fields on which apiServer.hunt.test.ts depends, which runs only in the hunt. */
import { expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { manifestNames, readManifest, root } from "./manifests.ts"

test.each([...manifestNames])("%s.yaml is restricted, runs as the image's user, and has three pods", (name) => {
  const { container, pod, set } = readManifest(name)
  const user = Number(/useradd --uid (\d+)/.exec(readFileSync(join(root, "deploy/Dockerfile"), "utf8"))?.[1])
  expect(pod.securityContext).toMatchObject({
    runAsNonRoot: true,
    runAsUser: user,
    seccompProfile: { type: "RuntimeDefault" }
  })
  expect(container.securityContext).toEqual({ allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } })
  // If the field is dropped, an apply over a released manifest resets it to 1.
  expect(set.spec?.replicas).toBe(3)
})
