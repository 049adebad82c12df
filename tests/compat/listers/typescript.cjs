// Prints a line of tab-separated facts for each name that the package exports.
// It runs in a project that has the package in its node_modules.
const ts = require("typescript");

// The worker reads these; an application only passes the EntityType on.
const INTERNAL = /^EntityType\.(?!name$)|^Shape\.|^new (Context|EntityRef|EntityType)$/;
const INDEX = "node_modules/shardbus/dist/index.d.ts";
// Node's own types are left out, because loading them would double the time.
const program = ts.createProgram([INDEX], {
  strict: true, module: ts.ModuleKind.NodeNext, types: [],
  lib: ["lib.es2022.d.ts", "lib.esnext.disposable.d.ts"],
});
const checker = program.getTypeChecker();
const index = checker.getSymbolAtLocation(program.getSourceFile(INDEX));
const exported = checker.getExportsOfModule(index);
const exportedNames = new Set(exported.map((symbol) => symbol.name));

/** The alternatives of a type, without names that the package is free to change. */
function kinds(type) {
  if (type.isUnion()) return type.types.flatMap(kinds);
  if (type.flags & ts.TypeFlags.Any) return [];
  if (type.flags & (ts.TypeFlags.Intrinsic | ts.TypeFlags.Literal)) {
    return [checker.typeToString(type)];
  }
  const { symbol } = type;
  const builtIn = symbol?.declarations?.some(
    (one) => program.isSourceFileDefaultLibrary(one.getSourceFile()));
  if (symbol?.name === "Promise") {
    return kinds(checker.getTypeArguments(type)[0]).map((kind) => `Promise<${kind}>`);
  }
  if (type.getCallSignatures().length > 0) return ["function"];
  const named = exportedNames.has(symbol?.name) || (builtIn && !symbol.name.startsWith("__"));
  return named ? [symbol.name] : [];
}

function* signatureFacts(signatures) {
  for (const signature of signatures) {
    for (const [place, parameter] of signature.parameters.entries()) {
      yield `argument ${place}`;
      yield* kinds(checker.getTypeOfSymbol(parameter)).map((kind) => `${place}:${kind}`);
      if (place < signature.minArgumentCount) yield `!argument ${place}`;
    }
    yield* kinds(signature.getReturnType()).map((kind) => `returns ${kind}`);
  }
}

function print(name, facts) {
  if (!INTERNAL.test(name)) console.log([name, ...facts].join("\t"));
}

const isPublic = (declaration) => !declaration
  || !(ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.NonPublicAccessibilityModifier);

function printMembers(prefix, type) {
  for (const member of type.getProperties()) {
    const declaration = member.declarations?.[0];
    if (!declaration || member.name.startsWith("#") || !isPublic(declaration)) continue;
    if (!declaration.getSourceFile().fileName.includes("shardbus/dist/")) continue;
    const value = checker.getTypeOfSymbol(member);
    const isMethod = member.flags & ts.SymbolFlags.Method;
    print(prefix + member.name.replace(/^__@(\w+)@\d+$/, "[Symbol.$1]"),
      isMethod ? signatureFacts(value.getCallSignatures()) : kinds(value));
  }
}

for (const alias of exported) {
  const symbol = alias.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(alias) : alias;
  const facts = [];
  if (symbol.flags & ts.SymbolFlags.Value && !checker.getTypeOnlyAliasDeclaration(alias)) {
    const value = checker.getTypeOfSymbol(symbol);
    facts.push("value", ...signatureFacts(value.getCallSignatures()));
    const constructors = value.getConstructSignatures().filter((one) => isPublic(one.declaration));
    if (constructors.length > 0) print(`new ${alias.name}`, signatureFacts(constructors));
    printMembers(`static ${alias.name}.`, value);
  }
  if (symbol.flags & ts.SymbolFlags.Type) {
    const type = checker.getDeclaredTypeOfSymbol(symbol);
    facts.push("type");
    if (type.isUnion()) facts.push(...kinds(type));
    else printMembers(`${alias.name}.`, type);
    if (symbol.flags & ts.SymbolFlags.Interface) {
      facts.push(...type.getProperties().filter((one) => !(one.flags & ts.SymbolFlags.Optional))
        .map((one) => `!${one.name}`));
    }
  }
  print(alias.name, facts);
}
