// Prints the public interface of the TypeScript library in the directory given, as README.md says.
import { createRequire } from 'node:module'
import path from 'node:path'
import process from 'node:process'

const ts = createRequire(new URL('../../../sdk/package.json', import.meta.url))('typescript')
const source = path.resolve(process.argv[2], 'src')
const entries = ['node', 'index', 'testing']
const program = ts.createProgram(entries.map((name) => path.join(source, `${name}.ts`)), {
  target: ts.ScriptTarget.ES2022, module: ts.ModuleKind.CommonJS, strict: true, types: [],
  lib: ['lib.es2022.d.ts'],
})
const checker = program.getTypeChecker()
const found = {}
const exported = new Set()

const isOurs = (symbol) => symbol?.declarations?.some(
  (one) => one.getSourceFile().fileName.startsWith(source)) ?? false
const isPublic = (symbol) => isOurs(symbol) && !symbol.name.startsWith('#')
  && symbol.declarations.every(
    (one) => !(ts.getCombinedModifierFlags(one) & ts.ModifierFlags.NonPublicAccessibilityModifier))
const resolve = (symbol) =>
  symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol
const entry = (name) => (found[name] ??= { has: [], needs: [] })

/** Notes what `member` of `owner` may be. An exported type is noted by name, and described once. */
function describeMember(owner, member, type, parents) {
  const named = [type.aliasSymbol, type.symbol].find((symbol) => exported.has(symbol))
  if (named) {
    entry(owner).has.push(`${member}: ${named.name}`)
  } else if (type.isUnion()) {
    for (const part of type.types) describeMember(owner, member, part, parents)
  } else if (checker.isArrayType(type) || type.symbol?.name === 'Promise') {
    const suffix = checker.isArrayType(type) ? '[]' : ' awaited'
    describeMember(owner, member + suffix, checker.getTypeArguments(type)[0], parents)
  } else if (type.isIntersection() || (type.flags & ts.TypeFlags.Object && isOurs(type.symbol))) {
    entry(owner).has.push(member)
    if (!parents.includes(type)) describeType(`${owner}.${member}`, type, [...parents, type])
  } else if (!(type.flags & ts.TypeFlags.Undefined)) {
    entry(owner).has.push(`${member}: ${checker.typeToString(type)}`)
  }
}

function describeType(name, type, parents) {
  const { needs } = entry(name)
  const isInput = /Params|Options|argument/.test(name)
  for (const signature of [...type.getCallSignatures(), ...type.getConstructSignatures()]) {
    signature.parameters.forEach((one, index) => {
      describeMember(name, `argument ${index}`, checker.getTypeOfSymbol(one), parents)
      if (!checker.isOptionalParameter(one.valueDeclaration)) needs.push(`argument ${index}`)
    })
    describeMember(name, 'result', signature.getReturnType(), parents)
  }
  if (type.isUnion()) {
    for (const part of type.types) describeMember(name, 'one of', part, parents)
    return
  }
  for (const property of checker.getPropertiesOfType(type).filter(isPublic)) {
    const member = property.name.replace(/^__@(\w+)@\d+$/, '[Symbol.$1]')
    describeMember(name, member, checker.getTypeOfSymbol(property), parents)
    if (isInput && !(property.flags & ts.SymbolFlags.Optional)) needs.push(member)
  }
}

const exportsOf = (name) => checker.getExportsOfModule(
  checker.getSymbolAtLocation(program.getSourceFile(path.join(source, `${name}.ts`))))
for (const symbol of entries.flatMap(exportsOf).map(resolve)) {
  if (symbol.flags & ts.SymbolFlags.Type) exported.add(symbol)
}
const described = new Set()
for (const module of entries) {
  for (const alias of exportsOf(module)) {
    const symbol = resolve(alias)
    const name = `${module}.${alias.name}`
    const isValue = symbol.flags & ts.SymbolFlags.Value
      && !alias.declarations.some((one) => ts.isTypeOnlyImportOrExportDeclaration(one))
    entry(module).has.push(alias.name, ...isValue ? [`${alias.name} at run time`] : [])
    if (described.has(symbol)) continue
    described.add(symbol)
    if (symbol.flags & ts.SymbolFlags.Type) {
      describeType(name, checker.getDeclaredTypeOfSymbol(symbol), [])
    }
    if (symbol.flags & ts.SymbolFlags.Function) {
      describeType(name, checker.getTypeOfSymbol(symbol), [])
    } else if (isValue && symbol.flags & ts.SymbolFlags.Class) {
      const type = checker.getDeclaredTypeOfSymbol(symbol)
      const bases = type.getBaseTypes().map((base) => base.symbol)
        .filter((base) => exported.has(base) || !isOurs(base))
      entry(name).has.push(...bases.map((base) => `extends ${base.name}`))
      describeType(`new ${name}`, checker.getTypeOfSymbol(symbol), [])
    }
  }
}
for (const one of Object.values(found)) {
  for (const key of ['has', 'needs']) one[key] = [...new Set(one[key])].sort()
}
process.stdout.write(JSON.stringify(found))
