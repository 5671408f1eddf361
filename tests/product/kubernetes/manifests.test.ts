/** The manifests agree with the published schema of Kubernetes, and with each other. */
import { describe, expect, test } from "bun:test"
import { ValidatingAdmissionPolicy } from "kubernetes-models/admissionregistration.k8s.io/v1/ValidatingAdmissionPolicy"
import { ValidatingAdmissionPolicyBinding } from "kubernetes-models/admissionregistration.k8s.io/v1/ValidatingAdmissionPolicyBinding"
import { StatefulSet } from "kubernetes-models/apps/v1/StatefulSet"
import { PodDisruptionBudget } from "kubernetes-models/policy/v1/PodDisruptionBudget"
import { Service } from "kubernetes-models/v1/Service"
import { manifestNames, policyText, readManifest } from "./manifests.ts"

const models = [StatefulSet, PodDisruptionBudget, Service, ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding]

const policyObjects = Bun.YAML.parse(policyText)

const problemOf = (object: { readonly kind: string }): string | undefined => {
  const Model = models.find(({ kind }) => kind === object.kind)
  if (Model === undefined) return `no schema for ${object.kind}`
  try {
    return void new Model(object as never).validate()
  } catch (error) {
    return String(error)
  }
}

/** The schema lets unknown fields pass, which `kubectl` refuses. A field is known if the schema refuses nonsense in it. */
const unknownFields = (object: { readonly kind: string }, part: object = object, path = ""): Array<string> =>
  Object.entries(part).flatMap(([name, value]) => {
    Reflect.set(part, name, [[]])
    const isKnown = problemOf(object) !== undefined
    Reflect.set(part, name, value)
    if (!isKnown) return [`${path}${name}`]
    return typeof value === "object" ? unknownFields(object, value, `${path}${name}.`) : []
  })

test("a misspelt field and a wrong type are found", () => {
  const service = { kind: "Service", spec: { ports: [{ port: 1, nam: "a" }] } }
  expect(unknownFields(service)).toEqual(["spec.ports.0.nam"])
  const wrong = { ...service, spec: { ports: [{ port: "1" }] } }
  expect(problemOf(wrong)).toContain("must be integer")
})

test("the application is not process 1, which ignores a SIGTERM that comes before it has a handler", () => {
  expect(readManifest("application").pod.shareProcessNamespace).toBe(true)
})

describe.each([...manifestNames])("%s.yaml", (name) => {
  const { container, headless, objects, services, set } = readManifest(name)

  test("is valid by the schema, and has no unknown field", () => {
    expect(objects.flatMap((object) => problemOf(object) ?? unknownFields(object))).toEqual([])
  })

  test("starts its pods together, names them before they are ready, and lets one be evicted at a time", () => {
    const labels = set.spec?.template.metadata?.labels
    expect(set.spec).toMatchObject({ podManagementPolicy: "Parallel", selector: { matchLabels: labels } })
    expect(headless.spec).toMatchObject({ clusterIP: "None", publishNotReadyAddresses: true })
    for (const { spec } of services) expect(spec?.selector).toEqual(labels)
    expect(objects.find(({ kind }) => kind === "PodDisruptionBudget")).toMatchObject({
      spec: { maxUnavailable: 1, selector: { matchLabels: labels } }
    })
  })

  // releases/upgradeNode.system.test.ts asks the other probes during an upgrade.
  test("has no startup probe that gives up during the upgrade of a full volume", () => {
    const { failureThreshold, periodSeconds } = container.startupProbe ?? {
      failureThreshold: Infinity,
      periodSeconds: 1
    }
    const gigabytes = Number.parseInt(set.spec.volumeClaimTemplates[0].spec.resources.requests.storage, 10)
    const slowSecondsPerGigabyte = 1_000
    expect(failureThreshold * periodSeconds).toBeGreaterThan(gigabytes * slowSecondsPerGigabyte)
  })

  test("is bound to that budget by the policy, and has no cluster-wide object itself", () => {
    const budget = objects.find(({ kind }) => kind === "PodDisruptionBudget")
    const [policy, ...bindings] = policyObjects
    expect(policy.spec.paramKind.kind).toBe(budget.kind)
    expect(policy.spec.matchConstraints.objectSelector.matchExpressions).toEqual([
      { key: "app", operator: "In", values: expect.arrayContaining([budget.spec.selector.matchLabels.app]) }
    ])
    expect(bindings.map(({ spec }) => spec)).toContainEqual({
      policyName: policy.metadata.name,
      matchResources: { objectSelector: budget.spec.selector },
      paramRef: { name: budget.metadata.name, parameterNotFoundAction: "Allow" },
      validationActions: ["Deny"]
    })
    // Deleting the manifest in one namespace would delete such an object for all.
    expect(new Set(objects.map(({ kind }) => kind))).toEqual(new Set(["Service", "PodDisruptionBudget", "StatefulSet"]))
  })
})

test("the policy has only valid fields that Kubernetes knows", () => {
  expect(policyObjects.flatMap((object) => problemOf(object) ?? unknownFields(object))).toEqual([])
})
