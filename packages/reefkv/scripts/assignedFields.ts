/**
 * Removes the declaration of each class field that its constructor always assigns. TypeScript needs it for the type, but
 * in JavaScript it makes every `new` call a second function, which first sets the field to undefined. That costs 1 to 3%
 * of a transaction. An instance gets the same properties without it, although possibly in another order.
 */
import type { AnyNode, ClassBody, ClassDeclaration } from "acorn"
import { type Edit, editCode } from "./compileHints.ts"
import { programOf } from "./topLevel.ts"

/** The name in a statement of the form `this.name = value`. */
const assignedBy = (statement: AnyNode): string | undefined => {
  if (statement.type !== "ExpressionStatement" || statement.expression.type !== "AssignmentExpression") return undefined
  const { left, operator } = statement.expression
  if (operator !== "=" || left.type !== "MemberExpression" || left.object.type !== "ThisExpression") return undefined
  return !left.computed && left.property.type === "Identifier" ? left.property.name : undefined
}

/** It stops at the first statement that could contain a `return`. */
const alwaysAssigned = ({ body: members }: ClassBody): ReadonlySet<string | undefined> => {
  const names = new Set<string | undefined>()
  for (const member of members) {
    if (member.type !== "MethodDefinition" || member.kind !== "constructor") continue
    for (const statement of member.value.body.body) {
      if (statement.type !== "ExpressionStatement" && statement.type !== "VariableDeclaration") break
      names.add(assignedBy(statement))
    }
  }
  return names
}

/** A derived class stays as it is, because its field can hide a setter or reset a property of the base class. */
const editsOf = ({ body, superClass }: ClassDeclaration): ReadonlyArray<Edit> => {
  if (superClass) return []
  const assigned = alwaysAssigned(body)
  return body.body.flatMap((member) => {
    if (member.type !== "PropertyDefinition" || member.value || member.static || member.computed) return []
    if (member.key.type !== "Identifier" || !assigned.has(member.key.name)) return []
    const removed = member.end - member.start
    return [{ at: member.start, removed, text: " ".repeat(removed) }]
  })
}

/** For the top-level classes of a module. Spaces replace the declarations, so its source map stays valid. */
export const withoutAssignedFields = (code: string, { body } = programOf(code)): string =>
  editCode(
    code,
    body.flatMap((node) => (node.type === "ClassDeclaration" ? editsOf(node) : []))
  )
