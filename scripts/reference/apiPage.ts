/** The page of the package `reefkv`: its exports and all types that they name, with their docstrings. */
import type { TsTypeReference } from "@swc/core"
import { type Declaration, type Entry, exportsOf, ownMembersOf, parentsOf, resolve } from "./declarations.ts"
import { anchorOf, code, fenced, oneLine, page, prose } from "./markdown.ts"
import { nodesIn } from "./Source.ts"

interface Signature {
  /** Empty for interfaces and classes, whose members are listed instead. */
  readonly text: string
  /** The nodes in which it names other types. */
  readonly tree: unknown
}

const signatureOf = (declaration: Declaration): Signature => {
  const { name, node, source } = declaration
  if (node.type === "TsTypeAliasDeclaration") return { text: source.textOf(node).replace(/^export /, ""), tree: node }
  if (node.type === "TsInterfaceDeclaration" || node.type === "ClassDeclaration") {
    return {
      text: "",
      tree: [node.type === "TsInterfaceDeclaration" ? [node.typeParams, node.extends] : [], ownMembersOf(declaration)]
    }
  }
  const value = node.type === "FunctionDeclaration" ? node : node.init
  if ((value?.type === "ArrowFunctionExpression" || value?.type === "FunctionDeclaration") && value.returnType) {
    // An empty rest parameter only serves the warning about surplus arguments.
    const head = source.between(value.span.start, value.returnType.span.end).replace(/(,\s*)?\.\.\.surplus: \[\]/, "")
    return {
      text: `function ${name}${head.replace(/^(export )?(async )?(function \w+)?/, "")}`,
      tree: [value.params, value.returnType, value.typeParameters]
    }
  }
  if (node.type === "VariableDeclarator" && node.id.type === "Identifier" && "typeAnnotation" in node.id) {
    const type = node.id.typeAnnotation
    if (type) return { text: `const ${name}${source.textOf(type)}`, tree: type }
  }
  throw new Error(`${source.path}: ${name} is public, so its type or the type of its result must be written out`)
}

const isType = ({ node }: Declaration): boolean =>
  node.type !== "VariableDeclarator" && node.type !== "FunctionDeclaration"

const typesNamedBy = (declaration: Declaration): ReadonlyArray<Declaration> =>
  nodesIn<TsTypeReference>(signatureOf(declaration).tree, "TsTypeReference")
    .flatMap(({ typeName }) => (typeName.type === "Identifier" ? resolve(declaration.source, typeName.value) : []))
    .filter(isType)

const idOf = ({ name, source }: Declaration): string => `${source.path} ${name}`

/** A type and a value of one name, such as an error and its constructor, have one section. */
type Section = readonly [Declaration, ...Array<Declaration>]

/** With these a program begins, so the page does too. */
const entrances: ReadonlyArray<string> = ["open", "connect", "Database", "collection", "queue"]

/** The exports and all types that they name, directly or not. `seen` gains them all. */
const sectionsOf = ({ source }: Entry, seen: Set<string>): ReadonlyArray<Section> => {
  const names = exportsOf(source)
  const exported = (some: ReadonlyArray<string>) => some.flatMap((name) => resolve(source, name))
  const sections: Array<Section> = []
  const add = (waiting: Array<Declaration>): void => {
    for (const declaration of waiting) {
      if (seen.has(idOf(declaration))) continue
      seen.add(idOf(declaration))
      const others = resolve(declaration.source, declaration.name).filter(({ node }) => node !== declaration.node)
      const section: Section = [declaration, ...others]
      sections.push(section)
      waiting.push(...section.flatMap((one) => [...parentsOf(one), ...typesNamedBy(one)]))
    }
  }
  add(exported(entrances.filter((name) => names.includes(name))))
  add(exported(names))
  return sections
}

/** The generic aliases that programs write in their own annotations. */
const annotations: ReadonlyArray<string> = [
  "Group",
  "InputOf",
  "KeyOf",
  "NewRowOf",
  "ProcessFunction",
  "RowChange",
  "RowKeyOf",
  "RowOf",
  "StoredValue"
]

/** An alias that a program cannot import, or a generic one that only computes the type of an argument or a result. */
const isHelper = (declaration: Declaration, exported: ReadonlySet<string>): boolean => {
  const { name, node } = declaration
  if (node.type !== "TsTypeAliasDeclaration") return false
  return !exported.has(idOf(declaration)) || (Boolean(node.typeParams) && !annotations.includes(name))
}

/** Such as `AsyncIterable<Change>`. */
const foreignParentsOf = ({ node, source }: Declaration): ReadonlyArray<string> =>
  node.type === "TsInterfaceDeclaration"
    ? node.extends
        .filter(({ expression }) => expression.type !== "Identifier" || resolve(source, expression.value).length === 0)
        .map((parent) => code(oneLine(source.textOf(parent))))
    : []

const membersOf = (declaration: Declaration): string =>
  ownMembersOf(declaration)
    .map((member) => {
      const { source } = declaration
      const end = member.type === "ClassMethod" ? member.function.body?.span.start : undefined
      const text = source.between(member.span.start, end ?? member.span.end).replace(/\/\*\*.*?\*\//gs, "")
      const signature = oneLine(text.replace(/([(<])\n\s*/g, "$1").replace(/\n\s*([)>])/g, "$1"))
      const doc = prose(source.docOf(member)).replaceAll("\n", "\n  ").replace(/ +$/gm, "")
      return `- ${code(signature.replace(/^(override )?readonly /, ""))}${doc === "" ? "" : `<br>\n  ${doc}`}`
    })
    .join("\n")

export const apiPage = (entries: ReadonlyArray<Entry>): string => {
  const seen = new Set<string>()
  const chapters = entries.map((entry) => ({ ...entry, sections: sectionsOf(entry, seen) }))
  const all = chapters.flatMap(({ sections }) => sections.map(([first]) => first))
  const exported = new Set(
    chapters.flatMap(({ source }) => exportsOf(source).flatMap((name) => resolve(source, name).map(idOf)))
  )
  const isHelperSection = (section: Section): boolean => section.every((one) => isHelper(one, exported))
  // GitHub's anchors ignore case, and `db.raw` has options with the same names as those of collections.
  const headingOf = (declaration: Declaration): string => {
    const { name, source } = declaration
    if (!isType(declaration) && !resolve(source, name).some(isType))
      return declaration.node.type === "VariableDeclarator" && declaration.node.init?.type === "ObjectExpression"
        ? name
        : `function ${name}`
    const isAmbiguous = all.some((one) => one.name === name && one.source !== source)
    return isAmbiguous && /\/packages\/(client|embedded)\//.test(source.path) ? `${name} of db.raw` : name
  }
  const linksTo = (declarations: ReadonlyArray<Declaration>): string =>
    [
      ...new Set(declarations.map((one) => `[${headingOf(one).replace("function ", "")}](${anchorOf(headingOf(one))})`))
    ].join(", ")

  const blocksOf = (declaration: Declaration): ReadonlyArray<string> => {
    const { text } = signatureOf(declaration)
    const parents = [linksTo(parentsOf(declaration)), ...foreignParentsOf(declaration)].filter((text) => text !== "")
    const types = typesNamedBy(declaration).filter((one) => idOf(one) !== idOf(declaration))
    return [
      text === "" ? "" : fenced("ts", text),
      prose(declaration.doc),
      parents.length === 0 ? "" : `It extends ${parents.join(", ")}.`,
      membersOf(declaration),
      // Helpers mostly name each other, and the size of the manual is limited.
      types.length === 0 || isHelper(declaration, exported) ? "" : `Types: ${linksTo(types)}.`
    ]
  }
  const textOf = (section: Section): string =>
    [`### ${headingOf(section[0])}`, ...section.flatMap(blocksOf)].filter((block) => block !== "").join("\n\n")
  // Several files declare the same alias, such as `Key`. The page has it once.
  const helpers = [...new Set(chapters.flatMap(({ sections }) => sections.filter(isHelperSection).map(textOf)))]
  return page(
    "API of the package `reefkv`",
    "the docstrings of packages/reefkv, packages/database and packages/client",
    [
      "[The package's README](../../packages/reefkv/README.md) has examples. `open` and `connect` return a [Database](#database).",
      "Each chapter begins with the names that you can import.",
      helpers.length === 0 ? "" : "The [helper types](#helper-types) of the signatures are at the end of the page.",
      ...chapters.flatMap(({ sections, source, specifier }) => [
        `## Import from ${code(specifier)}`,
        exportsOf(source)
          .toSorted((a, b) => (a.toLowerCase() < b.toLowerCase() ? -1 : 1))
          .flatMap((name) =>
            resolve(source, name)
              .slice(0, 1)
              .map((one) => `[${name === "default" ? one.name : name}](${anchorOf(headingOf(one))})`)
          )
          .join(", "),
        ...sections.filter((section) => !isHelperSection(section)).map(textOf)
      ]),
      ...(helpers.length === 0
        ? []
        : [
            "## Helper types",
            "The signatures above use these types. A program does not need to name them.",
            ...helpers
          ])
    ]
  )
}
