/** Adds a probe to each block of a source file, which notes that the block has run. Lines keep their numbers. */
import { bodyOf, endOf, forFields, hashOf, type Node, outlineOf, parse, startOf } from "./syntax.ts"
import { namesOf, type TopLevel, topLevelOf } from "./topLevel.ts"

/** Statements that run together. */
export interface Block {
  readonly start: number
  readonly end: number
  /** Identifies the enclosing function by its place and its code. Any change of that code gives a new key. */
  readonly owner: string
  /** Counts the blocks of that function. Block 0 runs in every call. */
  readonly number: number
}

export interface Instrumented extends TopLevel {
  /** Outer blocks precede inner ones. */
  readonly blocks: ReadonlyArray<Block>
  /** Block `n` sets `__probes[FIRST_PROBE+n]`. The loader replaces `firstProbe` with a number. */
  readonly text: string
}

export const firstProbe = "__FIRST_PROBE__"

const mayLeave = /^(If|Try|Switch|For|ForOf|ForIn|While|DoWhile|Labeled|Block)Statement$/

interface Scope {
  readonly key: string
  /** The number in the file of the function's block 0. Undefined at the top level. */
  readonly entry?: number
  blocks: number
  /** Counts the functions directly inside, by their names. Only methods have one. */
  readonly functions: Map<unknown, number>
}

const probeOf = (block: number): string => `__probes[${firstProbe}+${block}]=1`

/** The default value in a pattern, unless it is a function or class, which would lose its name behind a probe. */
const defaultOf = ({ right, type, value }: Node): Node | undefined => {
  const found = type?.startsWith("AssignmentPattern") ? ((right ?? value) as Node | undefined) : undefined
  return found && bodyOf(found) === undefined && found.type !== "ClassExpression" ? found : undefined
}

export const instrument = (source: string): Instrumented => {
  const module = parse(source)
  const blocks: Array<Block> = []
  const insertions: Array<readonly [at: number, text: string]> = []
  let scope: Scope
  const probe = (start: number, end: number): string => {
    blocks.push({ start, end, owner: scope.key, number: scope.blocks++ })
    return probeOf(blocks.length - 1)
  }
  const wrap = (node: Node, open: string, separator: string, close: string): void => {
    insertions.push([startOf(node), `${open}${probe(startOf(node), endOf(node))}${separator}`])
    visit(node)
    insertions.push([endOf(node), close])
  }
  const visitStatements = (list: ReadonlyArray<Node>, hasProbe = false): void => {
    for (const [at, one] of list.entries()) {
      if (at === 0 ? !hasProbe : mayLeave.test(list[at - 1]?.type ?? ""))
        insertions.push([startOf(one), `;${probe(startOf(one), endOf(list.at(-1) ?? one))};`])
      visit(one)
    }
  }
  const visitBranch = (node: Node): void => (node.stmts ? visit(node) : wrap(node, "{", ";", "}"))
  const visitFunction = (node: Node, body: Node): void => {
    const outer = scope
    // A method is found by its name, so that a new method does not change the keys of the others.
    const name = node.key?.value
    const earlier = outer.functions.get(name) ?? 0
    outer.functions.set(name, earlier + 1)
    const place = name === undefined ? earlier : `${name}${"'".repeat(earlier)}`
    const key = hashOf(`${outer.key} ${place} ${outlineOf(node, true).hash}`)
    scope = { key, entry: blocks.length, blocks: 0, functions: new Map() }
    if (body.stmts) {
      insertions.push([startOf(body) + 1, `${probe(startOf(body), endOf(body))};`])
      visitStatements(body.stmts, true)
    } else wrap(body, "(", ",", ")")
    // Default values of parameters can contain functions.
    forFields(node.function ?? node, (child) => child === body || visit(child))
    scope = outer
  }
  const visit = (node: Node): void => {
    const [body, fallback] = [bodyOf(node), defaultOf(node)]
    if (body !== undefined) visitFunction(node, body)
    else if (scope.entry === undefined) forFields(node, visit)
    else if (fallback !== undefined) {
      // The default value of a parameter can throw before the body begins.
      insertions.push([startOf(fallback), `(${probeOf(scope.entry)},`])
      forFields(node, visit)
      insertions.push([endOf(fallback), ")"])
    } else if (node.stmts) visitStatements(node.stmts)
    else if (node.type === "SwitchCase") visitStatements(node.consequent as ReadonlyArray<Node>)
    else if (node.type === "IfStatement") {
      visit(node.test as Node)
      visitBranch(node.consequent as Node)
      if (node.alternate) visitBranch(node.alternate)
    } else forFields(node, visit)
  }
  for (const [at, statement] of module.entries()) {
    scope = { key: namesOf(statement).join() || String(at), blocks: 0, functions: new Map() }
    visit(statement)
  }
  const bytes = Buffer.from(source)
  let [text, done] = ["", 0]
  for (const [at, inserted] of insertions.sort((a, b) => a[0] - b[0])) {
    text += bytes.toString("utf8", done, at) + inserted
    done = at
  }
  return { ...topLevelOf(module), blocks, text: text + bytes.toString("utf8", done) }
}
