/**
 * Compares test files test by test. Most released files differ from today's copy in only a few tests, and the others would
 * run once more for each release.
 */
import { forFields, hashOf, type Node, parse, startOf } from "../changed/syntax.ts"

/** `test` for `test.each(rows)(name, body)`. */
const firstName = (node: Node & { readonly object?: Node }): unknown => {
  const inner = node.callee ?? node.object ?? node.expression
  return inner === undefined ? node.value : firstName(inner)
}

/** A call of `test`, or of a function that takes a name and a body like it, such as `notOnTikv(reason)`. */
const isTest = ({ expression, type }: Node): boolean => {
  if (type !== "ExpressionStatement" || expression === undefined || firstName(expression) === "describe") return false
  const [name, body] = (expression.arguments ?? []).map((one) => one.expression?.type)
  const isNamed = name === "StringLiteral" || name === "TemplateLiteral"
  const isMethod = expression.callee?.type === "MemberExpression"
  return firstName(expression) === "test" || (isNamed && body === "ArrowFunctionExpression" && !isMethod)
}

interface Code {
  /** Without layout, comments, types and `tests`. */
  readonly text: string
  readonly names: ReadonlySet<string>
  /** `at` is the position in the text, which tells the blocks and loops around the test. */
  readonly tests: ReadonlyArray<{ readonly node: Node; readonly at: number }>
}

/** A test inside a declaration stays in the text, because what it does depends on the callers. */
const codeOf = (top: Node, findsTests: boolean): Code => {
  const names = new Set<string>()
  const tests: Array<Code["tests"][number]> = []
  let text = ""
  const read = (field: string): void => {
    // A new test would shift the indexes of the statements after it, and the position of each `...`.
    if (!/^(start=|end=)?\d+$/.test(field)) text += `${field}\0`
  }
  const visit = (node: Node, isSearched: boolean): void => {
    if (isSearched && isTest(node)) {
      tests.push({ node, at: text.length })
      return
    }
    if (node.type === "Identifier") names.add(String(node.value))
    if (Array.isArray(node) && node.includes(null)) read(`holes ${node.map((one) => one === null)}`)
    forFields(node, (child) => visit(child, isSearched && !node.type?.endsWith("Declaration")), read)
    read(")")
  }
  visit(top, findsTests)
  return { text, names, tests }
}

const hookName = /^(use[A-Z]|(before|after)(All|Each)$|spyOn$)/

/** Any other initial value may come from a call with a side effect, such as the registration of a hook. */
const isInert = ({ init }: { readonly init?: Node | null }): boolean =>
  !init || /(Literal|FunctionExpression)$/.test(init.type ?? "")

/** Empty for a statement that can affect tests that do not name it. */
const declaredBy = (statement: Node, { names }: Code): ReadonlyArray<string> =>
  [...names].some((name) => hookName.test(name)) || statement.declarations?.every(isInert) === false
    ? []
    : (statement.declarations?.map(({ id }) => id) ?? [statement.identifier]).flatMap((pattern) =>
        pattern ? [...codeOf(pattern, false).names] : []
      )

/**
 * One hash for each statement `test(…)` of a file. It covers the test, the blocks around it, the hooks, and all imports and
 * declarations that these use, directly or not. `originOf` tells what counts of the path of an import.
 */
export const testHashes = (source: string, originOf: (path: string) => string): ReadonlyArray<string> => {
  const declared = new Map<string, Array<Code>>()
  const declare = (name: string, code: Code) => declared.set(name, [...(declared.get(name) ?? []), code])
  const common: Array<Code> = []
  const blocks: Array<Code> = []
  for (const statement of parse(source)) {
    if (statement.type === "ImportDeclaration" && statement.specifiers?.length) {
      for (const specifier of statement.specifiers) {
        const text = codeOf(specifier, false).text + originOf(String(statement.source?.value))
        declare(String(specifier.local?.value), { text, names: new Set(), tests: [] })
      }
      continue
    }
    const code = codeOf(statement, true)
    const names = declaredBy(statement, code)
    for (const name of names) declare(name, code)
    if (code.tests.length > 0) blocks.push(code)
    else if (names.length === 0) common.push(code)
  }
  return blocks.flatMap((block) =>
    block.tests.map(({ at, node }) => {
      const used = new Set([codeOf(node, false), block, ...common])
      for (const { names } of used) {
        for (const code of [...names].flatMap((name) => declared.get(name) ?? [])) used.add(code)
      }
      return hashOf([at, ...Array.from(used, ({ text }) => text)].join("\n"))
    })
  )
}

/** `isLeftOut` has the order of `testHashes`. All lines keep their numbers. */
export const withoutTests = (source: string, isLeftOut: ReadonlyArray<boolean>): string => {
  const bytes = Buffer.from(source)
  const starts = parse(source)
    .flatMap((statement) => codeOf(statement, true).tests)
    .flatMap(({ node }, i) => (isLeftOut[i] ? [startOf(node)] : []))
  return [0, ...starts].map((start, i) => bytes.toString("utf8", start, starts[i])).join("false && ")
}
