/** The manifests of deploy/kubernetes, and the commands of their guide. */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import type { IStatefulSet } from "kubernetes-models/apps/v1/StatefulSet"
import type { IService } from "kubernetes-models/v1/Service"

export const root = join(import.meta.dir, "../../..")

export const manifestNames = ["nodes", "application"] as const
export type ManifestName = (typeof manifestNames)[number]

export const policyText = readFileSync(join(root, "deploy/kubernetes/policy.yaml"), "utf8")

export const readManifest = (name: ManifestName) => {
  const text = readFileSync(join(root, `deploy/kubernetes/${name}.yaml`), "utf8")
  const objects = Bun.YAML.parse(text) as Array<{ readonly kind: string }>
  const set = objects.find((one): one is IStatefulSet => one.kind === "StatefulSet")!
  const services = objects.filter((one): one is IService => one.kind === "Service")
  const pod = set.spec!.template.spec!
  return {
    text,
    objects,
    set,
    pod,
    container: pod.containers[0]!,
    services,
    /** It gives the pods their names. */
    headless: services.find(({ metadata }) => metadata?.name === set.spec?.serviceName)!
  }
}
export type Manifest = ReturnType<typeof readManifest>

/** The words of the guide's command that begins with `start`, without that beginning. */
export const guideCommand = (start: string): Array<string> => {
  const lines = readFileSync(join(root, "docs/guide/kubernetes.md"), "utf8").replaceAll("\\\n", "").split("\n")
  const line = lines.find((one) => one.startsWith(start))
  if (line === undefined) throw new Error(`the guide has no command ${start}`)
  return line.slice(start.length).trim().replaceAll("'", "").split(/\s+/)
}
